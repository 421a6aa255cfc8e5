package member_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/advice"
	"ringo/cluster/core/state"
	"ringo/node/errdefs"
	"ringo/node/health"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/storage/block"
)

// TestOneWriterPerLUN: no second VM, protected or not, gets a LUN that one writes to.
func TestOneWriterPerLUN(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		err := x.b.Define(t.Context(), state.VM{Name: "db", Definition: "name: db\nmemory: 8M\nkernel: talk\ndisks: [{san: alias/01}]\n"})
		require.ErrorContains(t, err, "LUN alias/1, is still in use by VM web")
		require.Contains(t, advice.Text(x.b.startOwn("mail", onLUN)), "ringoctl disk release array/1")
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
					require.NoError(t, x.a.Node.SAN.List()[0].Lost)
					require.ErrorContains(t, x.b.startOwn("db", onLUN), block.ErrFenced.Error())
				})
			})
		}
	}
}

// TestReservationIsReleased when a VM stops, also on the node to which it has migrated.
func TestReservationIsReleased(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), migration.Options{}))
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

		require.Contains(t, advice.Text(x.b.startOwn("web", onLUN)), "ringoctl disk release array/1")
		require.NoError(t, x.c.ReleaseLUN(t.Context(), "array/1"))
		require.NoError(t, x.b.vm("web").Start())
		require.NoError(t, x.b.write("web", 0, 'A'))
		require.ErrorIs(t, x.b.ReleaseLUN(t.Context(), "array/1"), errdefs.ErrInUse)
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
		problems := x.a.Node.Problems()
		require.Len(t, problems, 1)
		require.Equal(t, health.ReservationLost, problems[0].Kind)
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

// TestReleaseAnotherType: the LUN comes from another product.
func TestReleaseAnotherType(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.target.Unit.ReserveForAnother(0x1234)
		require.Contains(t, advice.Text(x.a.startOwn("web", onLUN)), "ringoctl disk release array/1")
		require.NoError(t, x.a.ReleaseLUN(t.Context(), "array/1"))
		require.NoError(t, x.a.vm("web").Start())
		require.NoError(t, x.a.write("web", 0, 'A'))
	})
}

// TestOwnKeyFollowsTheInitiator: two nodes of one name but with initiator names of their own do
// not take each other's reservation for their own.
func TestOwnKeyFollowsTheInitiator(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		require.NoError(t, x.a.startOwn("web", onLUN))
		m := nodetest.NewMachine(t, 64*mib)
		m.Host.DialSAN = x.wires[1].Dial
		namesake, err := m.NewNode(t, fmt.Sprintf("node: {name: a}\nvms: [{name: web, memory: 8M, kernel: talk, disks: [{san: array/1}]}]\n"+
			"san: [{name: array, portals: 10.1.0.2, target: %q, initiator: \"iqn.2026-01.org.example:other\"}]\n", x.target.Name))
		require.NoError(t, err)
		require.ErrorContains(t, namesake.VMs.List()[0].Start(), "the disk is reserved")
		require.NoError(t, x.a.write("web", 0, 'A'))
	})
}
