package core

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
)

// alone is a cluster of one node, whose disk writes at once.
type alone struct {
	*Core
	t        *testing.T
	now      Time
	stored   Stored
	commands []Command
	done     []Done
}

func newAlone(t *testing.T) *alone {
	a := &alone{t: t, now: time.Hour, stored: *Create(state.Member{Name: "a", Memory: 8 << 30, CPUs: 4})}
	a.boot(1)
	return a
}

func (a *alone) boot(boot uint64) {
	stored := a.stored
	a.Core = New(a.now, Options{Name: "a", Boot: boot, Memory: 8 << 30, CPUs: 4, Rand: rand.New(rand.NewPCG(boot, 0))}, &stored)
}

func (a *alone) drain() {
	for {
		out := a.Take()
		for _, w := range out.Writes {
			a.stored.Apply(w)
			a.Written(a.now, w)
		}
		for _, c := range out.Commands {
			a.commands = append(a.commands, c)
			switch c.Kind {
			case Fence:
				a.Fenced(a.now, c.VM, c.Epoch, true)
			case Halt:
				a.Halted(a.now, c.VM)
			}
		}
		if x := out.Compaction; x != nil {
			a.Compacted(a.now, x, x.State.Encode())
		}
		a.done = append(a.done, out.Done...)
		if len(out.Writes)+len(out.Commands) == 0 && out.Compaction == nil {
			return
		}
	}
}

func (a *alone) pass(d time.Duration) {
	for end := a.now + d; a.now < end; a.now += 100 * time.Millisecond {
		a.Tick(a.now)
		a.drain()
	}
}

// last is the last command for a VM.
func (a *alone) last(vm string) Command {
	var last Command
	for _, c := range a.commands {
		if c.VM == vm {
			last = c
		}
	}
	return last
}

func (a *alone) ask(c state.Change) error {
	id, err := a.Propose(a.now, c)
	require.NoError(a.t, err)
	a.drain()
	a.pass(time.Second)
	for _, d := range a.done {
		if d.Request == id {
			return d.Err
		}
	}
	a.t.Fatal("no answer")
	return nil
}

func TestAlone(t *testing.T) {
	a := newAlone(t)
	a.pass(5 * time.Second)
	require.Equal(t, "a", a.Leader())
	require.NoError(t, a.ask(state.Change{Define: &state.VM{Name: "web", Memory: 1 << 30, On: true}}))
	run := a.last("web")
	require.Equal(t, Run, run.Kind)
	require.Greater(t, run.Until, a.now-time.Second)

	a.Ended(a.now, "web", run.Epoch)
	a.pass(time.Second)
	require.Equal(t, Halt, a.last("web").Kind, "a VM that has turned itself off is off")
	require.False(t, a.State().VMs["web"].On)
	require.Empty(t, a.State().VMs["web"].Owner)

	require.ErrorIs(t, a.ask(state.Change{SetPower: &state.SetPower{VM: "web", On: true, Version: 7}}), state.ErrStale)
	require.NoError(t, a.ask(state.Change{SetPower: &state.SetPower{VM: "web", On: true, Version: 1}}))
	require.Equal(t, Run, a.last("web").Kind)
	second := a.last("web").Epoch
	require.Greater(t, second, run.Epoch)

	a.boot(2)
	a.commands = nil
	a.pass(2 * time.Second)
	require.Empty(t, a.commands, "what ran before the start may have a lease")
	a.pass(3 * time.Second)
	require.Equal(t, Run, a.last("web").Kind)
	require.Greater(t, a.last("web").Epoch, second)
}

func TestReserved(t *testing.T) {
	a := newAlone(t)
	for _, c := range []state.Change{{Assign: &state.Assign{}}, {Register: &state.Register{}}, {Handover: &state.Handover{}}} {
		_, err := a.Propose(a.now, c)
		require.ErrorIs(t, err, ErrReserved)
	}
}

func TestVoters(t *testing.T) {
	for members, want := range []int{0, 1, 1, 3, 3, 5, 5, 7, 7, 7} {
		if members > 0 {
			require.Equal(t, want, voterCount(members, false), "%d members", members)
		}
	}
	require.Equal(t, 2, voterCount(2, true))
	require.Equal(t, 3, voterCount(3, true))
}

// TestALeaderDoesNotResign: whoever is no member any more leads until others vote.
func TestALeaderDoesNotResign(t *testing.T) {
	a := newAlone(t)
	a.pass(5 * time.Second)
	a.Receive(a.now, &Message{From: "a", To: "a", Grant: &Grant{Boot: 1, Gone: true}})
	a.pass(time.Second)
	require.Equal(t, "a", a.Leader())
}

// TestMissing says what keeps a VM from each node.
func TestMissing(t *testing.T) {
	s := state.New(state.Member{Name: "a", Boot: 1, Memory: 4 << 30})
	for _, m := range []state.Member{
		{Name: "b", Boot: 1, Memory: 8 << 30}, {Name: "c", Boot: 1, Memory: 64 << 30, Maintenance: true}, {Name: "d", Boot: 1, Memory: 64 << 30},
		{Name: "e", Boot: 1, Memory: 64 << 30}, {Name: "f", Boot: 1, Memory: 64 << 30}, {Name: "new", Memory: 64 << 30}, {Name: "w", Boot: 1, Witness: true},
	} {
		s.Members[m.Name] = &m
	}
	s.VMs["other"] = &state.VM{Name: "other", Owner: "b", Memory: 5 << 30}
	v := &state.VM{Name: "web", On: true, Memory: 6 << 30, Nodes: []string{"a", "b", "c", "d", "f"}, Refused: map[string]string{"f": "no such file"}}
	up := func(name string) bool { return name != "d" }
	require.Equal(t, "f cannot have it: no such file; it needs 6144 MiB of memory, and the most that a node has left is 4096 MiB on a; not among its nodes: e; in maintenance mode: c; not up: d", WhyUnschedulable(s, v, up))
	v.Memory = 3 << 30
	require.Empty(t, WhyUnschedulable(s, v, up))
}

// TestRefuse: a VM that the only node cannot have comes back to it, each time later.
func TestRefuse(t *testing.T) {
	a := newAlone(t)
	a.pass(5 * time.Second)
	require.NoError(t, a.ask(state.Change{Define: &state.VM{Name: "web", Memory: 1 << 30, On: true}}))
	var waits []time.Duration
	for range 3 {
		run := a.last("web")
		require.Equal(t, Run, run.Kind)
		a.Refuse(a.now, "web", run.Epoch, "no disk")
		a.Refuse(a.now, "web", run.Epoch, "no disk")
		from := a.now
		a.pass(200 * time.Millisecond)
		require.Equal(t, Halt, a.last("web").Kind)
		require.Equal(t, "no disk", a.State().VMs["web"].Refused["a"])
		for a.last("web").Kind != Run {
			a.pass(100 * time.Millisecond)
		}
		waits = append(waits, (a.now - from).Round(time.Second))
	}
	require.Equal(t, []time.Duration{time.Second, 2 * time.Second, 4 * time.Second}, waits)
	a.Refuse(a.now, "web", 1, "another epoch")
	a.pass(time.Second)
	require.Equal(t, Run, a.last("web").Kind)
}

// TestRefusedLeavesRoom: a VM that the only node cannot have keeps no memory from others.
func TestRefusedLeavesRoom(t *testing.T) {
	a := newAlone(t)
	a.pass(5 * time.Second)
	most := a.State().Members["a"].Memory
	require.NoError(t, a.ask(state.Change{Define: &state.VM{Name: "broken", Memory: most, Priority: 9, On: true}}))
	for range 8 {
		for a.last("broken").Kind != Run {
			a.pass(100 * time.Millisecond)
		}
		a.Refuse(a.now, "broken", a.last("broken").Epoch, "no disk")
		a.pass(200 * time.Millisecond)
	}
	require.NoError(t, a.ask(state.Change{Define: &state.VM{Name: "web", Memory: most / 2, On: true}}))
	a.pass(time.Second)
	require.Equal(t, Run, a.last("web").Kind)
}

// TestCommitToALostNode: a VM does not go to a node that would lose it at once.
func TestCommitToALostNode(t *testing.T) {
	a := newAlone(t)
	a.pass(5 * time.Second)
	require.NoError(t, a.ask(state.Change{AddMember: &state.Member{Name: "b", Memory: 8 << 30, CPUs: 4}}))
	require.NoError(t, a.ask(state.Change{Define: &state.VM{Name: "web", Memory: 1 << 30, On: true}}))
	run := a.last("web")
	require.Equal(t, Run, run.Kind)
	b := a.State().Members["b"]
	b.ID, b.Boot = 9, 7 // it was there once
	a.pass(20 * time.Second)
	require.True(t, a.lead.peer("b").lost)
	a.CommitMigration(a.now, "web", run.Epoch, "b")
	a.pass(2 * time.Second)
	require.Equal(t, run, a.last("web"), "it waits")
	a.CommitMigration(a.now, "web", run.Epoch, "a")
	a.pass(time.Second)
	require.Equal(t, Run, a.last("web").Kind, "it goes on here")
	require.Equal(t, "a", a.State().VMs["web"].Owner)
	require.Zero(t, a.halts("web"))
}

// halts counts how often a VM had to end.
func (a *alone) halts(vm string) (n int) {
	for _, c := range a.commands {
		if c.VM == vm && c.Kind == Halt {
			n++
		}
	}
	return n
}

func TestFailoverPrefersAProtectedSecondary(t *testing.T) {
	for _, c := range []struct {
		secondary state.Secondary
		owner     string
		promoted  uint64
	}{
		{state.Secondary{ID: 5, Node: "a", Protected: true}, "a", 5},
		{state.Secondary{ID: 5, Node: "a"}, "b", 0},
		{state.Secondary{ID: 5, Node: "c", Protected: true}, "b", 0},
	} {
		a := newAlone(t)
		a.pass(5 * time.Second)
		for i, lost := range []string{"b", "c"} {
			a.State().Members[lost] = &state.Member{Name: lost, ID: uint64(8 + i), Boot: 7}
		}
		// It is too large for any placement.
		v := &state.VM{Name: "web", On: true, FaultTolerant: true, Memory: 1 << 50, Owner: "b", Secondaries: []state.Secondary{c.secondary}}
		a.State().VMs["web"] = v
		a.pass(10 * time.Second)
		require.Equal(t, c.owner, v.Owner)
		require.Equal(t, c.promoted, v.Promoted)
	}
}

func TestAFullNodeNamesWhatItsOwnVMsHold(t *testing.T) {
	s := &state.State{
		Members:     map[string]*state.Member{"a": {Name: "a", Boot: 1, CPUs: 4}},
		Inventories: map[string]state.Inventory{"a": {"one": {Memory: 1 << 30}, "two": {Memory: 1 << 30}, "gold": {Memory: 1 << 30, Template: true}}},
	}
	why := WhyUnschedulable(s, &state.VM{Name: "web", Memory: 1 << 30}, func(string) bool { return true })
	require.Contains(t, why, "0 MiB on a, whose VMs without HA keep their 2048 MiB also while they are off")
}
