package nodetest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/block"
)

const mib = 1 << 20

// OneVM is a ringo.yaml with the VM demo.
const OneVM = `
vms:
  - {name: demo, memory: 8M, kernel: talk, debug-exit: true}
`

// Load makes a node that runs all VMs of a ringo.yaml.
func Load(t *testing.T, ram uint64, config string) (*Machine, *node.Node) {
	t.Helper()
	m := NewMachine(t, ram)
	n, err := m.NewNode(t, config)
	require.NoError(t, err)
	return m, n
}

// Output returns all that a VM has printed.
func Output(v *vm.VM) string {
	p := make([]byte, 1<<16)
	n, _ := v.Terminal().Read(p, 0)
	return string(p[:n])
}

// Logged returns the text of the log, a line for each entry.
func Logged(n *node.Node) (lines []string) {
	for _, e := range n.Log.Since(0) {
		lines = append(lines, e.Level.String()+" "+e.Text)
	}
	return lines
}

// WithPool makes a node whose machine has a pool on sda.
func WithPool(t *testing.T, config string, volumes ...string) *node.Node {
	m := NewMachine(t, 64*mib)
	m.AddDisk(1 * mib)
	n, err := m.NewNode(t, config)
	require.ErrorContains(t, err, "pool create main")
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	open, err := p.Use()
	require.NoError(t, err)
	for _, v := range volumes {
		require.NoError(t, open.Create(v, 256<<10))
	}
	return n
}

// OneVMWithState is OneVM with the config store on sda.
const OneVMWithState = "node: {state: sda}\n" + OneVM

// Restart starts a node again on the machine that the last one had.
func Restart(t *testing.T, m *Machine, last *node.Node, config string) (*node.Node, error) {
	require.NoError(t, last.Close())
	return m.NewNode(t, config)
}

// Replace changes a part of a node's ringo.yaml; parts are pairs of old and new texts.
func Replace(t *testing.T, n *node.Node, parts ...string) error {
	t.Helper()
	text, _, err := n.Config.Text()
	require.NoError(t, err)
	next := strings.NewReplacer(parts...).Replace(string(text))
	require.NotEqual(t, string(text), next)
	return n.Editor.Apply([]byte(next), store.Any)
}

// Mark writes b to a volume unless it is 0, and returns the byte that is there.
func Mark(t *testing.T, n *node.Node, volume string, b byte) byte {
	t.Helper()
	p, name, err := n.Pools.Volume(volume)
	require.NoError(t, err)
	d, err := p.Volume(name)
	require.NoError(t, err)
	defer d.Close()
	data := make([]byte, 512)
	if b != 0 {
		data[7] = b
		require.NoError(t, block.WriteAt(d, data, 4096))
	}
	require.NoError(t, block.ReadAt(d, data, 4096))
	return data[7]
}

// Clone clones a VM and waits for the copy.
func Clone(t *testing.T, n *node.Node, of, name string) error {
	c, err := n.Clones.Clone(of, name, snapshot.CloneOptions{})
	if err != nil {
		return err
	}
	return c.Run(t.Context(), func(uint64) {})
}

// Take takes a snapshot.
func Take(t *testing.T, n *node.Node, vm, name string, disksOnly bool) error {
	return n.Snapshots.Take(t.Context(), vm, name, snapshot.Options{DisksOnly: disksOnly, Progress: func(uint64) {}})
}

// Revert reverts a VM to a snapshot.
func Revert(t *testing.T, n *node.Node, vm, name string) error {
	return n.Snapshots.Revert(t.Context(), vm, name, func(uint64) {})
}

// Snapshots returns the names of a VM's snapshots.
func Snapshots(t *testing.T, n *node.Node, vm string) (all []string) {
	list, err := n.Snapshots.List(vm)
	require.NoError(t, err)
	for _, s := range list {
		all = append(all, s.Name)
	}
	return all
}

// WithVolumes is a ringo.yaml whose VM web has the volumes web and data.
const WithVolumes = `
node: {state: sdb}
pools: [{name: main, device: sda}]
vms:
  - {name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}, {volume: main/data}, {ram: 64K}]}
  - {name: own, memory: 8M, kernel: talk, disks: [{device: sdb}]}
`
