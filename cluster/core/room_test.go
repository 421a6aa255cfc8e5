package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
)

const smallLog = 256 << 10

// withSmallLog returns a node that runs the VM web.
func withSmallLog(t *testing.T) *alone {
	a := newAlone(t)
	a.SetLogSize(smallLog)
	a.pass(5 * time.Second)
	require.NoError(t, a.ask(state.Change{Define: &state.VM{Name: "web", Memory: 1 << 30, On: true}}))
	return a
}

// withText returns a VM whose definition JSON has to escape.
func withText(name string, version uint64, bytes int) state.Change {
	return state.Change{Define: &state.VM{Name: name, Version: version, Definition: strings.Repeat("a<\n", bytes/3)}}
}

func (a *alone) storedBytes() int {
	n := len(a.stored.Snapshot.GetData())
	for _, e := range a.stored.Entries {
		n += len(e.GetData())
	}
	return n
}

// fill defines VMs until one is refused.
func (a *alone) fill() {
	for i := 0; ; i++ {
		if err := a.ask(withText(fmt.Sprint("vm", i), 0, 3000)); err != nil {
			require.ErrorIs(a.t, err, state.ErrFull)
			require.ErrorContains(a.t, err, "of 192 KiB; delete VMs")
			return
		}
		require.InDelta(a.t, len(a.State().Encode()), a.Room().Used, 100)
		require.Less(a.t, a.storedBytes(), smallLog)
	}
}

func TestEditsDoNotFillTheLog(t *testing.T) {
	a := withSmallLog(t)
	for version := range uint64(40) {
		require.NoError(t, a.ask(withText("large", version, 15_000)))
		require.Less(t, a.storedBytes(), smallLog/2)
	}
}

func TestAFullStateRefusesOnlyWhatEnlargesIt(t *testing.T) {
	a := withSmallLog(t)
	a.fill()
	require.ErrorIs(t, a.ask(withText("vm0", 1, 9000)), state.ErrFull)
	require.NoError(t, a.ask(withText("vm0", 1, 3000)), "an edit of the same size")
	require.NoError(t, a.ask(state.Change{SetPower: &state.SetPower{VM: "vm1", On: true, Version: 1}}))
	require.Equal(t, Run, a.last("vm1").Kind)

	a.boot(2)
	a.SetLogSize(smallLog)
	a.pass(10 * time.Second)
	require.ErrorIs(t, a.ask(withText("new", 0, 3000)), state.ErrFull)
	require.NoError(t, a.ask(state.Change{Delete: &state.Delete{VM: "vm2", Version: 1}}))
	require.NoError(t, a.ask(withText("new", 0, 2700)), "the room of a deleted VM is free at once")
	require.Equal(t, Run, a.last("web").Kind)
}

func TestNVRAMHasABoundedReserveInAFullState(t *testing.T) {
	a := withSmallLog(t)
	a.fill()
	store := func(bytes int) error {
		content := state.NVRAM{Content: make([]byte, bytes), Epoch: a.State().VMs["web"].Epoch, Serial: uint64(bytes)}
		return a.ask(state.Change{SetNVRAM: &state.SetNVRAM{VM: "web", NVRAM: content}})
	}
	require.NoError(t, store(6000))
	require.Greater(t, a.Room().Used, a.Room().Limit)
	require.ErrorIs(t, store(16_000), state.ErrFull)
}

func TestRequestsThatAreUnderWayShareTheRoom(t *testing.T) {
	a := withSmallLog(t)
	a.fill()
	require.NoError(t, a.ask(state.Change{Delete: &state.Delete{VM: "vm0", Version: 1}}))
	for i := range 5 {
		_, err := a.Propose(a.now, withText(fmt.Sprint("new", i), 0, 2700))
		require.NoError(t, err)
	}
	a.pass(3 * time.Second)
	require.LessOrEqual(t, len(a.State().Encode()), a.Room().Limit)
	require.NotNil(t, a.State().VMs["new0"])
}

func TestTheSmallestLogSetsTheLimit(t *testing.T) {
	a := newAlone(t)
	a.SetLogSize(64 << 20)
	a.state.Members["b"] = &state.Member{Name: "b", ID: 2, LogSize: 32 << 20}
	require.Equal(t, "b", a.Room().Smallest)
	require.Equal(t, 24<<20, a.Room().Limit)
	a.state.Members["old"] = &state.Member{Name: "old", ID: 3}
	require.Equal(t, "old", a.Room().Smallest)
}
