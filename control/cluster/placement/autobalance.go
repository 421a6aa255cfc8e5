package placement

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/place"
	"ringo/cluster/member"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/internal/plural"
	"ringo/internal/vmid"
	"ringo/internal/wait"
)

// SetAuto turns automatic balancing on or off.
func (s *Balancer) SetAuto(ctx context.Context, auto bool) error {
	defer s.Overview.Invalidate()
	return s.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.SetBalance(ctx, auto) })
}

// autoBalancer is the state of automatic balancing between its rounds.
type autoBalancer struct {
	*Balancer
	epochs   map[string]uint64 // of the HA VMs in the last round, by key
	proposed []place.Move      // in the last round
}

// Run balances the cluster automatically whenever this node is the leader. It returns when ctx ends.
func (s *Balancer) Run(ctx context.Context) {
	a := autoBalancer{Balancer: s}
	for s.Cluster.Member != nil && wait.Sleep(ctx, place.Interval) {
		a.round(ctx)
	}
}

// inCharge reports whether this node is to balance now.
func (s *Balancer) inCharge() bool {
	yes, _ := member.Read(s.Cluster.Member, func(v agent.View) bool {
		return v.Policy.Balance && v.Policy.Shutdown == nil && v.Leased && v.Leader == s.Cluster.Self
	})
	return yes
}

func (a *autoBalancer) round(ctx context.Context) {
	defer a.Node.Log.Recover("automatic balancing")
	epochs, before := a.epochs, a.proposed
	a.epochs, a.proposed = nil, nil
	if !a.inCharge() {
		return
	}
	u := a.Cluster.SystemUser()
	c, err := a.Overview.Get(ctx, u)
	known, unknown := a.Cluster.HAVMs()
	if err != nil || unknown != nil || c.Update != nil || len(c.Moves) > 0 {
		return
	}
	a.epochs = map[string]uint64{}
	for name, v := range known {
		a.epochs[vmid.Ref{ID: v.Identity.ID(), Name: name}.Key()] = v.Epoch
	}
	a.forget()
	b, err := a.propose(ctx, u, func(vms []*place.VM, named refs) []*place.VM {
		// The load of one that has just started or moved is not known yet.
		settled := func(vm string) bool { return epochs == nil || epochs[named[vm].Key()] == a.epochs[named[vm].Key()] }
		historyOf := func(vm string) place.History { return a.historyOf(named[vm].Key()) }
		return place.Restrain(vms, historyOf, settled, time.Now())
	})
	if err != nil {
		a.Node.Log.Warnf("automatic balancing: %v", err)
		return
	}
	for _, m := range b.Moves {
		a.proposed = append(a.proposed, place.Move(m))
	}
	if n := len(place.Confirmed(a.proposed, before, a.groupOf)); n > 0 {
		a.proposed = nil
		a.carryOut(ctx, u, b.Moves[:n], b.vms)
	}
}

// carryOut migrates in a task, and waits for its end.
func (a *autoBalancer) carryOut(ctx context.Context, u users.User, moves []v1.BalanceMove, vms refs) {
	ended := make(chan struct{})
	t, err := a.Tasks.ForceStart("", "balance the cluster automatically: "+plural.Of(len(moves), "migration"), 0, func(ctx context.Context, t *task.Task) error {
		defer close(ended)
		var done []string
		return a.run(ctx, u, t, moves, vms, func(m v1.BalanceMove) error {
			if !a.inCharge() {
				return errcode.Conflict.Errorf("it was turned off, or another node leads the cluster now")
			}
			done = append(done, fmt.Sprintf("%s from %s to %s", m.VM, m.From, m.To))
			t.SetResult(done...)
			return a.remember(ctx, vms[m.VM].Key(), m.From)
		})
	})
	if err != nil {
		return
	}
	defer context.AfterFunc(ctx, t.Cancel)()
	<-ended
}

func (s *Balancer) historyOf(key string) place.History {
	h, _ := replicated.Decode[place.History](s.History, key)
	return h
}

// remember tells all nodes of a move before it begins, so that no later leader takes it back.
func (s *Balancer) remember(ctx context.Context, key, from string) error {
	now := time.Now()
	text, _ := json.Marshal(append(s.historyOf(key).Recent(now), place.Departure{From: from, Time: now.Truncate(time.Second)}))
	_, err := s.History.Set(ctx, key, text)
	return err
}

// forget deletes the histories that have expired.
func (s *Balancer) forget() {
	for key := range s.History.All() {
		if len(s.historyOf(key).Recent(time.Now())) == 0 {
			s.History.DeleteLater(key)
		}
	}
}
