package agent

import (
	"context"
	"errors"
	"iter"
	"time"

	"ringo/api/errcode"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/internal/wait"
)

// ErrNoState says that the node is still joining its cluster, or that the cluster has dismissed it.
var ErrNoState = errcode.Unavailable.New("this node does not know the state of its cluster yet", "try again, or ask another node")

// IgnoreNoState returns err, unless it is ErrNoState.
func IgnoreNoState(err error) error {
	if errors.Is(err, ErrNoState) {
		return nil
	}
	return err
}

// View is a node's view of its cluster.
type View struct {
	*state.State  // never nil
	Leader        string
	Voters        []string
	VotersSettled bool     // no quorum needs the vote of a removed member
	Index         uint64   // of the last log entry in State
	Lost          []string // the members whose leases have expired, if this node is the leader
	Leased        bool     // this node may run VMs now
	// Disarmed says that the node is one of a pair whose quorum disk would let neither continue
	// alone now.
	Disarmed  bool
	Failovers []core.Failover // the latest ones
	// SuspensionAge has passed of the durations in State.Suspension.
	SuspensionAge time.Duration
	MayRun        bool // running VMs continue, by the lease or the suspension
	Room          core.Room
	VMVersion     uint64 // see core.Core.VMVersion
	// Owned yields the VMs that State gives to this node.
	Owned iter.Seq[*state.VM]
}

// Addresses returns the addresses of each member.
func (v View) Addresses() map[string][]string {
	all := map[string][]string{}
	for _, m := range v.Members {
		all[m.Name] = m.Addresses
	}
	return all
}

// Derived caches what a periodic job derives from the cluster's VMs, so that the job does no work for the VMs of other
// nodes while nothing changes. Only the functions that are passed to Read may use it, and all with the same agent.
type Derived[T any] struct {
	version uint64
	value   T
}

// Of returns the last result of derive, which is called again if the VMs or the inventories have changed. derive must not
// depend on anything else, nor on secondaries.
func (d *Derived[T]) Of(v View, derive func(View) T) T {
	if d.version != v.VMVersion || v.VMVersion == 0 {
		d.version, d.value = v.VMVersion, derive(v)
	}
	return d.value
}

// Source is what Read reads: an Agent, or a Fixed view.
type Source interface {
	visit(func(View)) error
}

// Read returns what get makes of the current view. After an error, which is ErrNoState or ErrStopped, get's result
// is the zero value.
//
// get runs on the goroutine that owns the core, so no lease is renewed meanwhile:
//   - It must not block, call the agent, or take a lock that anybody holds while calling the agent.
//   - It must not change the view.
//   - Its result must not point to the state's maps, members or VMs, which change in place. It copies them.
func Read[T any](from Source, get func(View) T) (T, error) {
	var result, zero T
	if err := from.visit(func(v View) { result = get(v) }); err != nil {
		return zero, err // get may still be running
	}
	return result, nil
}

// Fixed is a view that no agent keeps up to date. Its State may be nil.
type Fixed View

func (v Fixed) visit(f func(View)) error {
	if v.State == nil {
		return ErrNoState
	}
	f(View(v))
	return nil
}

func (a *Agent) visit(f func(View)) error {
	done := make(chan error, 1)
	err := a.post(func(core.Time) { done <- Fixed(a.view()).visit(f) })
	if err != nil {
		return err
	}
	select {
	case err := <-done:
		return err
	case <-a.ctx.Done():
		return ErrStopped
	}
}

func (a *Agent) view() View {
	if a.core.State() == nil {
		return View{}
	}
	v := View{State: a.core.State(), Leader: a.core.Leader()}
	v.Index, v.Lost, v.Failovers = a.core.Applied(), a.core.Lost(), a.core.Failovers()
	v.Leased, v.Disarmed = a.core.Leased(), a.core.Disarmed()
	v.SuspensionAge, v.MayRun = a.core.SuspensionAge(), a.core.MayRun()
	v.Room, v.VMVersion, v.Owned = a.core.Room(), a.core.VMVersion(), a.core.Owned
	if a.voters.names == nil || a.voters.index != v.Index {
		a.voters = a.currentVoters()
	}
	v.Voters, v.VotersSettled = a.voters.names, a.voters.settled
	return v
}

// voters names the voters at one index of the log. Only an entry or a snapshot changes them.
type voters struct {
	index   uint64
	names   []string
	settled bool
}

func (a *Agent) currentVoters() voters {
	now := voters{index: a.core.Applied()}
	ids, joint := a.core.Voters()
	for _, id := range ids {
		if m := a.core.State().Member(id); m != nil {
			now.names = append(now.names, m.Name)
		}
	}
	now.settled = !joint && len(now.names) == len(ids)
	return now
}

// Await waits until the node has a state for which holds is true. It fails with ErrStopped or with the error of ctx.
// The rules of Read apply to holds.
//
// holds is called again only when Watch fires. So it must not depend on the time, on heartbeats, or on other fields of
// the view than State, Index, Leased and the voters.
func (a *Agent) Await(ctx context.Context, holds func(View) bool) error {
	return a.AwaitFunc(ctx, nil, func() bool {
		ok, _ := Read(a, holds)
		return ok
	})
}

// AwaitFunc is Await for a condition that also depends on something else, whose changes also announces. also may be
// nil. done runs on the caller's goroutine, so it may take locks and call Read.
func (a *Agent) AwaitFunc(ctx context.Context, also <-chan struct{}, done func() bool) error {
	changed := a.Watch()
	defer changed.Close()
	for !done() {
		select {
		case <-changed.C:
		case <-also:
		case <-a.ctx.Done():
			return ErrStopped
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Watch fires when the node has applied a log entry, or has gained or lost its state or its lease.
func (a *Agent) Watch() *wait.Watch { return a.changed.Watch() }

// watched holds the values whose changes Watch announces.
type watched struct {
	index    uint64
	hasState bool
	leased   bool
}

// notify fires the watches if there is a reason. Only the owner of the core calls it.
func (a *Agent) notify() {
	now := watched{index: a.core.Applied(), hasState: a.core.State() != nil, leased: a.core.Leased()}
	if now == a.notified {
		return
	}
	a.notified = now
	a.changed.Notify()
	if a.c.Changed != nil {
		a.c.Changed()
	}
}
