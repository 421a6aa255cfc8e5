package nodetest

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

// Disk is a disk that may have a serial number.
type Disk struct {
	block.Disk
	serial string
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info {
	i := d.Disk.Info()
	i.Serial = d.serial
	return i
}

// NewDisk returns a blank disk of 8 MiB.
func NewDisk(serial string) *Disk {
	return &Disk{ram.NewBytes(make([]byte, 8*mib), false), serial}
}

// Rack is a machine whose disks change between its starts.
type Rack struct {
	*Machine
	*node.Node
	T *testing.T
}

// NewRack returns a machine that has not booted yet.
func NewRack(t *testing.T) *Rack { return &Rack{Machine: NewMachine(t, 64*mib), T: t} }

// Boot starts the node anew with disks that are named as drivers name them.
func (r *Rack) Boot(config string, disks ...*Disk) (err error) {
	if r.Node != nil {
		require.NoError(r.T, r.Close())
	}
	r.Host.Disks = nil
	for i, d := range disks {
		r.Host.Disks = append(r.Host.Disks, hostdisk.Disk{Name: "sd" + string(rune('a'+i)), Disk: d})
	}
	r.Node, err = r.NewNode(r.T, config)
	return err
}

// Use starts a VM, and has it write a byte to the middle of its disk.
func (r *Rack) Use(vm string, b byte) error {
	v, err := r.VMs.Find(vm)
	require.NoError(r.T, err)
	if err := v.Start(); err != nil {
		return err
	}
	require.NoError(r.T, block.WriteAt(v.Backends().Disk(0), append(make([]byte, 511), b), 3*mib))
	return v.Stop()
}

// Written returns the byte that Use has written to a disk.
func (r *Rack) Written(d *Disk) byte {
	p := make([]byte, 512)
	require.NoError(r.T, block.ReadAt(d, p, 3*mib))
	return p[511]
}

// WithKeys adds a file with the keys of a node to the bundles.
func (r *Rack) WithKeys(file string) *Rack {
	text, err := os.ReadFile(file)
	require.NoError(r.T, err)
	r.Files = []bundle.File{{Name: bundle.KeysName, Data: text}}
	return r
}

// CloneDisk copies a disk's content to one with another serial number.
func (r *Rack) CloneDisk(d *Disk, serial string) *Disk {
	all := make([]byte, d.Info().Size)
	require.NoError(r.T, block.ReadAt(d, all, 0))
	return &Disk{ram.NewBytes(all, false), serial}
}

// Enumerated is the ringo.yaml of Install, which names disks by their order.
const Enumerated = `
node: {state: sdd}
pools: [{name: main, device: sdc}]
vms: [{name: web, memory: 8M, kernel: talk, disks: [{device: sdb}]}]
`

// Added is the VM that Install defines.
const Added = "{name: added, memory: 8M, kernel: talk}"

// Install gives the node a pool and a VM that only its settings have.
func (r *Rack) Install(disks ...*Disk) {
	require.NoError(r.T, pool.Create(disks[2], 0))
	require.NoError(r.T, r.Boot(Enumerated, disks...))
	require.NoError(r.T, r.Editor.Define("added", []byte(Added), ""))
	require.NoError(r.T, r.Use("web", 1))
}
