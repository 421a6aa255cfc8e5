package member_test

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/node"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
	"ringo/testkit/memnet"
)

const (
	portal  = "10.1.0.2:3260"
	onLUN   = "memory: 8M\nkernel: talk\ndisks: [{san: array/1}]\n"
	onImage = "memory: 8M\nkernel: talk\ndisks: [{san: array/1, format: qcow2}]\n"
)

// emptyImage is a LUN with a qcow2 image.
func emptyImage(t *testing.T) []byte {
	content := make([]byte, 8*mib)
	require.NoError(t, qcow2.Create(ram.NewBytes(content, false), qcow2.New{Size: 4 * mib}))
	return content
}

// array is a cluster of three nodes with the real initiator, and a target with one LUN. Each
// node has a network and a portal of its own.
type array struct {
	t       *testing.T
	a, b, c *machine
	target  *memtarget.Target
	second  *memtarget.Target // has the LUN second/1
	wires   [3]memnet.Network
	portals [3]int // the target's numbers of the nodes' portals
	opened  int
	badRead atomic.Pointer[int] // the portal at which the next READ fails
	latency atomic.Int64        // of each command to the first target, in nanoseconds
}

// onArray runs a test on simulated time.
func onArray(t *testing.T, content []byte, test func(*testing.T, *array)) {
	synctest.Test(t, func(t *testing.T) {
		x := &array{t: t, target: &memtarget.Target{Name: "iqn.2026-01.org.example:disks", Unit: memtarget.NewUnitOf(content)}}
		x.target.Override = x.override
		defer x.target.Close()
		x.second = &memtarget.Target{Name: "iqn.2026-01.org.example:second", Unit: memtarget.NewUnit(8 * mib)}
		defer x.second.Close()
		r := newRack(t)
		r.more = fmt.Sprintf("san: [{name: array, portals: 10.1.0.2, target: %[1]q}, {name: alias, portals: 10.1.0.2, target: %[1]q},\n"+
			"  {name: second, portals: 10.1.0.3, target: %[2]q}]\n", x.target.Name, x.second.Name)
		for i, m := range []**machine{&x.a, &x.b, &x.c} {
			r.customize = func(h *node.Host) {
				h.DialSAN = x.wires[i].Dial
				if m == &x.a {
					h.Memory = 128 * mib // a switchover to a third node has two streams of checkpoints
				}
			}
			*m = r.add(string(rune('a' + i)))
			defer func() { (*m).cut() }()
			x.connect(i)
			x.second.Serve(x.wires[i].Listen("10.1.0.3:3260"))
		}
		require.NoError(t, x.a.Create("office"))
		time.Sleep(5 * time.Second)
		x.b.join(t, x.a)
		x.c.join(t, x.a)
		time.Sleep(5 * time.Second)
		test(t, x)
	})
}

func (x *array) override(portal int, cdb []byte) *memtarget.Status {
	const read10, read16, checkCondition, mediumError, unrecovered = 0x28, 0x88, 2, 3, 0x1100
	time.Sleep(time.Duration(x.latency.Load()))
	if p := x.badRead.Load(); p != nil && *p == portal && (cdb[0] == read10 || cdb[0] == read16) && x.badRead.CompareAndSwap(p, nil) {
		return &memtarget.Status{Status: checkCondition, Key: mediumError, Code: unrecovered}
	}
	return nil
}

// connect and disconnect are for the path of a node, by its number.
func (x *array) connect(i int) {
	x.target.Serve(x.wires[i].Listen(portal))
	x.portals[i] = x.opened
	x.opened++
}

func (x *array) disconnect(i int) { x.target.Shut(x.portals[i]) }

func (x *array) owner(vm string) *machine { return owner(x.t, vm, x.a, x.b, x.c) }

// protect starts a VM of the cluster on a node; afterwards any node may have it.
func (m *machine) protect(name, rest string) {
	t := m.rack.t
	v := state.VM{Name: name, Definition: "name: " + name + "\n" + rest, On: true, Nodes: []string{m.name}}
	require.NoError(t, m.Define(t.Context(), v))
	time.Sleep(2 * time.Second)
	require.True(t, running(m, name))
	v.Nodes, v.Version = nil, 1
	require.NoError(t, m.Define(t.Context(), v))
}

// unprotect turns a VM off and takes it from the cluster.
func (m *machine) unprotect(name string) {
	t := m.rack.t
	require.NoError(t, m.SetPower(t.Context(), name, false))
	require.NoError(t, m.Delete(t.Context(), name, m.Member.VM(name).Version))
}

// startOwn defines a VM of the node itself, and starts it.
func (m *machine) startOwn(name, rest string) error {
	require.NoError(m.rack.t, m.Node.Editor.Define(name, []byte("name: "+name+"\n"+rest), store.Any))
	return m.vm(name).Start()
}

func (m *machine) vm(name string) *vm.VM {
	v, err := m.Node.VMs.Find(name)
	require.NoError(m.rack.t, err)
	return v
}

// write fills a block of a VM's first disk with a letter, as the guest would.
func (m *machine) write(vm string, at uint64, letter byte) error {
	return block.WriteAt(m.vm(vm).Backends().Disk(0), bytes.Repeat([]byte{letter}, 4096), at)
}

func (m *machine) read(vm string, at uint64) string {
	got := make([]byte, 4096)
	require.NoError(m.rack.t, block.ReadAt(m.vm(vm).Backends().Disk(0), got, at))
	return string(got[4092:])
}
