package member_test

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/node"
	"ringo/cluster/core/state"
	"ringo/storage/block"
	"ringo/storage/iscsi/iscsitest"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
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
	target  *iscsitest.Target
	wires   [3]iscsitest.Network
	portals [3]int // the target's numbers of the nodes' portals
	opened  int
	badRead atomic.Pointer[int] // the portal at which the next READ fails
}

// onArray runs a test on simulated time.
func onArray(t *testing.T, content []byte, test func(*testing.T, *array)) {
	synctest.Test(t, func(t *testing.T) {
		x := &array{t: t, target: &iscsitest.Target{Name: "iqn.2026-01.org.example:disks", Unit: iscsitest.NewUnitOf(content)}}
		x.target.Override = x.override
		defer x.target.Close()
		r := newRack(t)
		r.more = fmt.Sprintf("san: [{name: array, portals: 10.1.0.2, target: %[1]q}, {name: alias, portals: 10.1.0.2, target: %[1]q}]\n", x.target.Name)
		for i, m := range []**machine{&x.a, &x.b, &x.c} {
			r.mend = func(h *node.Host) { h.DialSAN = x.wires[i].Dial }
			*m = r.add(string(rune('a' + i)))
			defer func() { (*m).cut() }()
			x.connect(i)
		}
		require.NoError(t, x.a.Create("office"))
		time.Sleep(5 * time.Second)
		x.b.join(t, x.a)
		x.c.join(t, x.a)
		time.Sleep(5 * time.Second)
		test(t, x)
	})
}

func (x *array) override(portal int, cdb []byte) *iscsitest.Status {
	const read10, read16, checkCondition, mediumError, unrecovered = 0x28, 0x88, 2, 3, 0x1100
	if p := x.badRead.Load(); p != nil && *p == portal && (cdb[0] == read10 || cdb[0] == read16) && x.badRead.CompareAndSwap(p, nil) {
		return &iscsitest.Status{Status: checkCondition, Key: mediumError, Code: unrecovered}
	}
	return nil
}

// connect and disconnect are for the path of a node, by its number.
func (x *array) connect(i int) {
	x.target.Attend(x.wires[i].Listen(portal))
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
	require.NoError(t, m.Turn(t.Context(), name, false))
	require.NoError(t, m.Delete(t.Context(), name, m.Member.VM(name).Version))
}

// startOwn defines a VM of the node itself, and starts it.
func (m *machine) startOwn(name, rest string) error {
	require.NoError(m.rack.t, m.Node.Define(name, []byte("name: "+name+"\n"+rest), node.Any))
	return m.vm(name).Start()
}

func (m *machine) vm(name string) *node.VM {
	v, err := m.Node.VM(name)
	require.NoError(m.rack.t, err)
	return v
}

// write fills a block of a VM's first disk with a letter, as the guest would.
func (m *machine) write(vm string, at uint64, letter byte) error {
	return block.WriteAt(m.vm(vm).Disk(0), bytes.Repeat([]byte{letter}, 4096), at)
}

func (m *machine) read(vm string, at uint64) string {
	got := make([]byte, 4096)
	require.NoError(m.rack.t, block.ReadAt(m.vm(vm).Disk(0), got, at))
	return string(got[4092:])
}

// TestMigrateImageOnLUN: what the guest writes to a qcow2 image while its memory is copied is
// there on the target, flushed or not, and the target allocates no cluster twice.
func TestMigrateImageOnLUN(t *testing.T) {
	onArray(t, emptyImage(t), func(t *testing.T, x *array) {
		x.a.protect("web", onImage)
		want := map[uint64]string{}
		write := func(m *machine) {
			at, letter := uint64(len(want))<<18, byte('A'+len(want))
			require.NoError(t, m.write("web", at, letter))
			want[at] = string(bytes.Repeat([]byte{letter}, 4))
		}
		from := x.a
		for _, to := range []*machine{x.b, x.c, x.a} {
			var o node.MoveOptions
			o.Last = func(string) error { // the VM still runs
				write(from)
				require.NoError(t, block.Sync(from.vm("web").Disk(0)))
				write(from)
				return nil
			}
			if to == x.c { // the source never closes its image
				o.Stood = func(time.Duration) { x.disconnect(1) }
			}
			require.NoError(t, from.Migrate(t.Context(), "web", to.name, lineTo(to, -1), o))
			time.Sleep(time.Second)
			require.Same(t, to, x.owner("web"))
			require.Empty(t, text(to, "web"), "it has not started anew")
			write(to)
			for at, letters := range want {
				require.Equal(t, letters, to.read("web", at), "on %s", to.name)
			}
			from = to
		}
	})
}

// TestOneWriterPerLUN: no second VM, protected or not, gets a LUN that one writes to.
func TestOneWriterPerLUN(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		err := x.b.Define(t.Context(), state.VM{Name: "db", Definition: "name: db\nmemory: 8M\nkernel: talk\ndisks: [{san: alias/01}]\n"})
		require.ErrorContains(t, err, "LUN alias/1, is still in use by VM web")
		require.ErrorContains(t, x.b.startOwn("mail", onLUN), "ringoctl disk release array/1")
		require.ErrorContains(t, x.b.ReleaseLUN(t.Context(), "array/1"), "in use by VM web")

		// An earlier version has accepted such a definition.
		require.NoError(t, x.b.DefineUnchecked(t.Context(), state.VM{Name: "db", Definition: "name: db\n" + onLUN, Memory: 8 * mib, On: true, Nodes: []string{"b"}}))
		time.Sleep(20 * time.Second)
		require.Nil(t, x.owner("db"))
		require.Contains(t, x.b.Member.VM("db").Refused["b"], "VM web has it")
		x.b.unprotect("db")

		x.c.protect("reader", "memory: 8M\nkernel: talk\ndisks: [{san: array/1, read-only: true}]\n")
		require.NoError(t, x.a.write("web", 0, 'A'))
		require.Equal(t, "AAAA", x.c.read("reader", 0))
		x.c.unprotect("reader")

		x.a.unprotect("web")
		require.NoError(t, x.b.vm("mail").Start())
		require.ErrorContains(t, x.c.startOwn("mail", onLUN), block.ErrFenced.Error())
		require.NoError(t, x.a.Define(t.Context(), state.VM{Name: "web", Definition: "name: web\n" + onLUN, On: true, Nodes: []string{"a"}}))
		time.Sleep(20 * time.Second)
		require.Contains(t, x.a.Member.VM("web").Refused["a"], "a VM that is not protected has it")
		require.NoError(t, x.b.write("mail", 0, 'B'))
	})
}

// TestMultiWriter: own VMs on two nodes share a LUN if both say so. The cluster takes no such VM.
func TestMultiWriter(t *testing.T) {
	const shared = "memory: 8M\nkernel: talk\ndisks: [{san: array/1, multi-writer: true}]\n"
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		require.NoError(t, x.a.startOwn("one", shared))
		require.NoError(t, x.b.startOwn("two", shared))
		require.NoError(t, x.a.write("one", 0, 'A'))
		require.Equal(t, "AAAA", x.b.read("two", 0))
		require.NoError(t, x.b.write("two", 0, 'B'))
		require.Equal(t, "BBBB", x.a.read("one", 0))
		require.ErrorContains(t, x.c.Define(t.Context(), state.VM{Name: "web", Definition: "name: web\n" + shared}), "disk 0 is multi-writer")
		require.ErrorContains(t, x.c.Define(t.Context(), state.VM{Name: "web", Definition: "name: web\nmemory: 8M\nkernel: talk\ndisks: [{ram: 1M, multi-writer: true}]\n"}), "only for a raw disk on a SAN")
	})
}

// TestArrayRestarts and forgets its reservations: the VM runs on where it is, and has its
// reservation again, however long the array was down.
func TestArrayRestarts(t *testing.T) {
	for _, down := range []time.Duration{0, time.Minute, 5 * time.Minute} {
		for _, protected := range []bool{true, false} {
			t.Run(fmt.Sprintf("%v, protected %v", down, protected), func(t *testing.T) {
				onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
					if protected {
						x.a.protect("web", onLUN)
					} else {
						require.NoError(t, x.a.startOwn("web", onLUN))
					}
					v := x.a.vm("web")
					for i := range x.wires {
						x.disconnect(i)
					}
					x.target.Unit.ForgetFences()
					time.Sleep(down)
					for i := range x.wires {
						x.connect(i)
					}
					time.Sleep(time.Minute)
					require.Same(t, v, x.a.vm("web"))
					require.EqualValues(t, 1, v.Status().Starts)
					require.NoError(t, x.a.write("web", 0, 'A'))
					require.NoError(t, x.a.Node.LUNs()[0].Lost)
					require.ErrorContains(t, x.b.startOwn("db", onLUN), block.ErrFenced.Error())
				})
			})
		}
	}
}

// TestNodeLosesItsPaths while others have theirs: its VM fails over, with a write under way.
func TestNodeLosesItsPaths(t *testing.T) {
	t.Run("raw", func(t *testing.T) { losePaths(t, make([]byte, mib), onLUN) })
	t.Run("qcow2", func(t *testing.T) { losePaths(t, emptyImage(t), onImage) })
}

func losePaths(t *testing.T, content []byte, definition string) {
	onArray(t, content, func(t *testing.T, x *array) {
		x.a.protect("web", definition)
		x.disconnect(0)
		time.Sleep(8 * time.Second)
		problems := x.a.Node.StorageProblems()
		require.Len(t, problems, 2)
		require.Contains(t, problems[0].Text, "the path to LUN array/1 by 10.1.0.2:3260 is down, and 0 of 1 are usable")
		require.Equal(t, node.Problem{Kind: node.DiskWait, Text: "the VM web waits for its disk array/1: there is no path to the LUN"}, problems[1])
		x.connect(0)
		time.Sleep(time.Minute)
		require.Same(t, x.a, x.owner("web"), "a short outage is waited for")
		require.Empty(t, x.a.Node.StorageProblems())

		x.disconnect(0)
		written := make(chan error, 1)
		go func() { written <- x.a.write("web", 0, 'A') }()
		time.Sleep(40 * time.Second)
		next := x.owner("web")
		require.NotNil(t, next)
		require.NotSame(t, x.a, next)
		require.Error(t, <-written)
		require.NoError(t, next.write("web", 0, 'B'))
	})
}

// TestTargetCannotFence: the target of a live migration loses its paths at the commit.
func TestTargetCannotFence(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		var o node.MoveOptions
		o.Last = func(string) error { x.disconnect(1); return nil }
		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), o))
		time.Sleep(2 * time.Minute)
		next := x.owner("web")
		require.NotNil(t, next)
		require.NoError(t, next.write("web", 0, 'A'))
	})
}

// TestReservationIsReleased when a VM stops, also on the node to which it has migrated.
func TestReservationIsReleased(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), node.MoveOptions{}))
		time.Sleep(time.Second)
		x.b.unprotect("web")
		require.NoError(t, x.a.startOwn("web", onLUN))
		require.NoError(t, x.a.write("web", 0, 'A'))
	})
}

// TestReleaseLUN frees what a node that died has reserved. The node itself needs no help.
func TestReleaseLUN(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		crash := func() {
			x.disconnect(0)
			time.Sleep(time.Second)
			x.a.cut()
		}
		require.NoError(t, x.a.startOwn("web", onLUN))
		crash()
		x.connect(0)
		x.a.boot()
		require.NoError(t, x.a.startOwn("web", onLUN))
		crash()

		require.ErrorContains(t, x.b.startOwn("web", onLUN), "ringoctl disk release array/1")
		require.NoError(t, x.c.ReleaseLUN(t.Context(), "array/1"))
		require.NoError(t, x.b.vm("web").Start())
		require.NoError(t, x.b.write("web", 0, 'A'))
		require.ErrorIs(t, x.b.ReleaseLUN(t.Context(), "array/1"), node.ErrInUse)
	})
}

// TestReservationIsTaken by somebody else: an own VM cannot write and says so.
func TestReservationIsTaken(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		require.NoError(t, x.a.startOwn("web", onLUN))
		x.disconnect(0)
		require.NoError(t, x.b.ReleaseLUN(t.Context(), "array/1"))
		require.NoError(t, x.b.startOwn("web", onLUN))
		x.connect(0)
		time.Sleep(time.Minute)
		require.ErrorIs(t, x.a.write("web", 0, 'A'), block.ErrFenced)
		require.NoError(t, x.b.write("web", 0, 'B'))
		problems := x.a.Node.StorageProblems()
		require.Len(t, problems, 1)
		require.Equal(t, node.ReservationLost, problems[0].Kind)
	})
}

// TestImageFailsToLoad on the target of a live migration: the VM starts anew, with its disk.
func TestImageFailsToLoad(t *testing.T) {
	onArray(t, emptyImage(t), func(t *testing.T, x *array) {
		x.a.protect("web", onImage)
		require.NoError(t, x.a.write("web", 0, 'A'))
		var o node.MoveOptions
		o.Last = func(string) error { x.badRead.Store(&x.portals[1]); return nil }
		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), o))
		time.Sleep(time.Minute)
		next := x.owner("web")
		require.NotNil(t, next)
		require.Equal(t, "ready\r\n", text(next, "web"), "it starts anew")
		require.Equal(t, "AAAA", next.read("web", 0))
		require.NoError(t, next.write("web", 0, 'B'))
	})
}

// TestOwnVMOfTheSameNameOnALUN: its node refuses the cluster's VM at once, and leaves the LUN alone.
func TestOwnVMOfTheSameNameOnALUN(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		require.NoError(t, x.b.startOwn("web", onLUN))
		require.NoError(t, x.a.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true, Nodes: []string{"b"}}))
		time.Sleep(5 * time.Second)
		require.Contains(t, x.a.Member.VM("web").Refused["b"], "this node has one of its own")
		require.NoError(t, x.b.write("web", 0, 'A'))
	})
}

// TestProtectAfterACrash: the reservation that a node's own VM has left does not keep the VM
// from starting there once it is protected.
func TestProtectAfterACrash(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		require.NoError(t, x.a.startOwn("web", onLUN))
		x.disconnect(0)
		time.Sleep(time.Second)
		x.a.cut()
		x.connect(0)
		x.a.boot()
		time.Sleep(10 * time.Second)
		x.a.protect("web", onLUN)
		require.NoError(t, x.a.write("web", 0, 'A'))
	})
}

// TestArrayRestartsPortByPort: one answer before an outage of all and one after it are no sign
// that only the VM's node lacks a path.
func TestArrayRestartsPortByPort(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		v := x.a.vm("web")
		for down := 8 * time.Second; down < 14*time.Second; down += time.Second {
			x.disconnect(0)
			time.Sleep(1500 * time.Millisecond)
			x.disconnect(1)
			x.disconnect(2)
			time.Sleep(down)
			x.connect(1)
			x.connect(2)
			time.Sleep(3 * time.Second)
			x.connect(0)
			time.Sleep(15 * time.Second)
			require.Same(t, v, x.a.vm("web"), "after %v", down)
		}
	})
}
