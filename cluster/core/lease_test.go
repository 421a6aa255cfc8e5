package core

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"

	"ringo/cluster/core/state"
)

// withoutRaft is the core of one of the members a and b, whose state the test sets. Both have started as boot 7.
func withoutRaft(name string) *Core {
	c := New(time.Hour, Options{Name: name, Boot: 7, Rand: rand.New(rand.NewPCG(1, 1))}, nil)
	c.state = state.New(state.Member{Name: "a"})
	c.state.Members = map[string]*state.Member{"a": {Name: "a", ID: 1, Boot: 7}, "b": {Name: "b", ID: 2, Boot: 7}}
	c.term = 3
	c.leader = 1
	c.applied = 10
	c.names[1] = "a"
	return c
}

func TestGrantThatGivesNoLease(t *testing.T) {
	for why, spoil := range map[string]func(*Core, *Grant){
		"":                      func(*Core, *Grant) {},
		"to an earlier start":   func(_ *Core, g *Grant) { g.Boot-- },
		"of a future request":   func(_ *Core, g *Grant) { g.Sent += time.Second },
		"ahead of the log":      func(_ *Core, g *Grant) { g.Index++ },
		"that has run out":      func(_ *Core, g *Grant) { g.Sent -= g.Lease },
		"older than the newest": func(c *Core, g *Grant) { c.lease.end = g.Sent + g.Lease },
	} {
		c := withoutRaft("b")
		g := &Grant{Boot: 7, Sent: c.now, Lease: c.o.Lease, Index: c.applied}
		spoil(c, g)
		c.lease.handleGrant(c, g)
		if why == "" {
			require.Equal(t, []Command{{Kind: Extend, Until: c.now + c.o.Lease - c.o.Margin}}, c.Take().Commands)
		} else {
			require.Empty(t, c.Take().Commands, "a grant %s", why)
		}
	}
}

// A deposed leader that has heard its successor refuses its own requests. Repeating them at once would never end.
func TestRefusedRequestIsRepeatedOnlyWithANewMark(t *testing.T) {
	c := withoutRaft("b")
	refuse := func(m Mark) []*Message {
		c.lease.handleGrant(c, &Grant{Boot: 7, Sent: c.now, Mark: m})
		return c.Take().Messages
	}
	successor := Mark{Term: 3, At: time.Hour}
	repeated := refuse(successor)
	require.Len(t, repeated, 1)
	require.Equal(t, successor, repeated[0].Renew.Heard)
	require.Empty(t, refuse(successor))
	require.Empty(t, refuse(Mark{Term: 2, At: time.Minute}))
}

func TestLeaderGrantsOnlyWhatItHasCounted(t *testing.T) {
	for why, spoil := range map[string]func(*leaderState, *state.State){
		"":                        func(*leaderState, *state.State) {},
		"was removed":             func(_ *leaderState, s *state.State) { delete(s.Members, "b") },
		"was replaced":            func(_ *leaderState, s *state.State) { s.Members["b"].ID++ },
		"has started again":       func(_ *leaderState, s *state.State) { s.Members["b"].Boot++ },
		"is about to be replaced": func(l *leaderState, _ *state.State) { l.peer("b").registering = true },
		"is about to lose a VM":   func(l *leaderState, _ *state.State) { l.losingVMs["b"] = true },
	} {
		c := withoutRaft("a")
		l := newLeaderState(c)
		c.now += time.Second
		l.round, l.confirming = 5, []renewal{{"b", c.now, Renew{ID: 2, Boot: 7}}}
		spoil(l, c.state)
		l.grantConfirmed(c, []raft.ReadState{{RequestCtx: binary.BigEndian.AppendUint64(nil, 4)}})
		require.Empty(t, c.Take().Messages, "the quorum has confirmed an earlier round")
		l.grantConfirmed(c, []raft.ReadState{{RequestCtx: binary.BigEndian.AppendUint64(nil, 5)}})
		require.Equal(t, why == "", c.Take().Messages[0].Grant.Lease > 0, "the member %s", why)
		require.Equal(t, why == "", l.peer("b").granted == c.now, "the member %s", why)
	}
}

func TestRequestThatIsNoSignOfLife(t *testing.T) {
	for why, spoil := range map[string]func(*Renew){
		"":                 func(*Renew) {},
		"of another ID":    func(r *Renew) { r.ID++ },
		"of an older term": func(r *Renew) { r.Heard.Term-- },
		"that comes late":  func(r *Renew) { r.Heard.At -= DefaultLease },
	} {
		c := withoutRaft("a")
		l := newLeaderState(c)
		l.confirming = make([]renewal, 1) // the request waits for the next round
		r := &Renew{ID: 2, Boot: 7, Heard: l.mark(c)}
		spoil(r)
		l.handleRenew(c, "b", r)
		require.Equal(t, why == "", len(l.queued) == 1, "a request %s", why)
	}
}

// Two machines may have one name, and the first may still run VMs.
func TestNewStartWaitsForTheLeaseOfTheLastOne(t *testing.T) {
	for _, asksAgain := range []bool{true, false} {
		c := withoutRaft("a")
		l := newLeaderState(c)
		p := l.peer("b")
		p.registering = true // so that nothing is proposed
		require.False(t, l.register(c, c.state.Members["b"], &state.Register{Name: "b", ID: 2, Boot: 8}))
		c.now = l.leaseExpiry(c, p) - 1
		asked := c.now - c.o.maxMarkAge()
		if asksAgain {
			asked = c.now
		}
		p.pendingAt = asked
		l.checkLiveness(c, "b")
		require.NotNil(t, p.pendingStart)
		require.False(t, p.lost)
		c.now++
		l.checkLiveness(c, "b")
		require.Equal(t, asksAgain, p.pendingStart == nil)
		require.True(t, p.lost)
	}
}

// owner is the node b with a lease, to which the VM web is assigned in epoch 5.
type owner struct {
	*Core
	web *state.VM
}

// newOwner takes the VM up to a phase.
func newOwner(p phase) owner {
	o := owner{withoutRaft("b"), &state.VM{Name: "web", On: true, Owner: "b", Epoch: 5}}
	o.state.VMs["web"], o.lease.end = o.web, o.now+time.Second
	o.vms.byKey["web"] = &localVM{epoch: 5, phase: p}
	return o
}

// step reconciles, and returns the kinds of all commands since the last step.
func (o owner) step() (kinds []Kind) {
	o.vms.reconcile(o.Core, "web")
	for _, c := range o.Take().Commands {
		kinds = append(kinds, c.Kind)
	}
	return kinds
}

func TestVMRunsOnlyAfterItsFence(t *testing.T) {
	o := newOwner(fencing)
	o.Fenced(o.now, "web", 4, true)
	require.Empty(t, o.step(), "the answer is of an earlier epoch")
	o.Fenced(o.now, "web", 5, false)
	require.Equal(t, []Kind{Fence}, o.step())
	o.now += time.Second
	o.Fenced(o.now, "web", 5, true)
	require.Empty(t, o.step(), "the lease has run out meanwhile")
	o.lease.end += time.Second
	require.Equal(t, []Kind{Run}, o.step())

	o = newOwner(halting)
	o.Fenced(o.now, "web", 5, true)
	require.Empty(t, o.step())
}

func TestVMIsHaltedOnceUnlessItIsTheNodesInThisEpoch(t *testing.T) {
	for why, change := range map[string]func(owner){
		"deleted":       func(o owner) { delete(o.state.VMs, "web") },
		"off":           func(o owner) { o.web.On = false },
		"moved":         func(o owner) { o.web.Owner = "a" },
		"away and back": func(o owner) { o.web.Epoch += 2 },
	} {
		o := newOwner(running)
		o.Halted(o.now, "web")
		require.Empty(t, o.step(), "nobody has asked for a halt")
		change(o)
		require.Equal(t, []Kind{Halt}, o.step(), why)
		require.Empty(t, o.step(), why)
		o.Halted(o.now, "web")
		o.Halted(o.now, "web")
		require.Equal(t, why == "away and back", len(o.step()) > 0, why)
	}
}

// The cluster waits for no lease after a release, so the VM must be off by then.
func TestOnlyAHaltedVMIsReleased(t *testing.T) {
	released := func(o owner) bool {
		o.vms.due["web"] = true
		o.vms.reconcileDue(o.Core)
		return len(o.Take().Messages) > 0
	}
	o := newOwner(halting)
	o.web.On = false
	require.False(t, released(o))
	o.Halted(o.now, "web")
	o.Take()
	require.True(t, released(o))
	o.web.Owner = "a"
	require.False(t, released(o))
	delete(o.state.VMs, "web")
	require.False(t, released(o))
}

// Memory that was frozen in one epoch resumes only in the next one, and only here.
func TestOnlyAnAbortedMigrationResumes(t *testing.T) {
	for _, c := range []struct {
		phase   phase
		move    state.Move
		resumes bool
	}{
		{running, state.Move{VM: "web", Epoch: 5, To: "b"}, true},
		{running, state.Move{VM: "web", Epoch: 5, To: "a"}, false},
		{running, state.Move{VM: "web", Epoch: 6, To: "b"}, false},
		{halting, state.Move{VM: "web", Epoch: 5, To: "b"}, false},
	} {
		o := newOwner(c.phase)
		o.vms.resumeAfterAbort(o.Core, &state.Handover{Move: c.move})
		require.Equal(t, c.resumes, len(o.Take().Commands) > 0, "%+v", c)
	}
}

func TestLateReportsGiveNoVMBack(t *testing.T) {
	for _, report := range []func(o owner, vm string, epoch uint64){
		func(o owner, vm string, epoch uint64) { o.Ended(o.now, vm, epoch) },
		func(o owner, vm string, epoch uint64) { o.Refuse(o.now, vm, epoch, "no memory") },
	} {
		o, halted := newOwner(running), newOwner(halting)
		report(halted, "web", 5)
		require.Empty(t, halted.requests)
		report(o, "web", 4)
		report(o, "gone", 5)
		require.Empty(t, o.requests)
		report(o, "web", 5)
		require.Len(t, o.requests, 1)
	}
}
