package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringo/api/v1"
	"ringo/cluster/core/place"
	"ringo/control/fault"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/control/version"
)

// maxProposals bounds the new proposals after a failed precheck.
const maxProposals = 10

// Balancer evens out the load of the members by live migration.
type Balancer struct {
	*env
	overview   *Overview
	migrations *Migrations
	history    replicated.Table // of place.History, by VM
}

// Propose finds migrations that even out the load and pass their precheck.
func (s *Balancer) Propose(ctx context.Context, u User) (v1.Balance, error) {
	return s.propose(ctx, u, func(vms []*place.VM) []*place.VM { return vms })
}

// propose is Propose for the VMs that movable returns.
func (s *Balancer) propose(ctx context.Context, u User, movable func([]*place.VM) []*place.VM) (v1.Balance, error) {
	b := v1.Balance{Moves: []v1.BalanceMove{}, Nodes: []v1.BalanceNode{}}
	c, err := s.overview.Get(ctx, u)
	if err != nil {
		return b, err
	}
	known, err := s.haVMs()
	if err != nil {
		return b, err
	}
	x := newPlacement(&c, known)
	x.vms = movable(x.vms)
	var blockers []string
	for range maxProposals {
		after := make([]*place.Node, len(x.nodes))
		for i, n := range x.nodes {
			after[i] = n.Clone()
		}
		moves, why := place.Balance(after, x.vms)
		failed := s.precheck(ctx, u, x, moves)
		if err := ctx.Err(); err != nil {
			return b, err
		}
		if len(failed) > 0 {
			blockers = append(blockers, failed...)
			continue
		}
		for _, m := range moves {
			b.Moves = append(b.Moves, v1.BalanceMove{VM: m.VM, From: m.From, To: m.To})
		}
		for i, n := range x.nodes {
			b.Nodes = append(b.Nodes, v1.BalanceNode{
				Name: n.Name, Memory: n.Memory, CPUs: n.CPUs / 1000, MemoryBefore: n.UsedMemory, MemoryAfter: after[i].UsedMemory,
				WantedBefore: n.Wanted, WantedAfter: after[i].Wanted,
				CPUBefore: float64(n.UsedCPUs) / 10, CPUAfter: float64(after[i].UsedCPUs) / 10,
			})
		}
		if b.Why = why; why != "" && len(blockers) > 0 {
			b.Why += "; what would help cannot be: " + strings.Join(blockers, "; ")
		}
		b.Version = version.Of(b.Moves)
		return b, nil
	}
	return b, fault.New(fault.Conflict, "the precheck of the proposed migrations has failed: "+strings.Join(blockers, "; "), "fix that")
}

// precheck runs the prechecks of moves, and lists those that fail. It takes such a destination from
// the VM's candidates. It skips a move for which another VM has to make room first.
func (s *Balancer) precheck(ctx context.Context, u User, x *placement, moves []place.Move) (failed []string) {
	var mu sync.Mutex
	var all sync.WaitGroup
	byNode := map[string][]place.Move{}
	for _, m := range moves {
		byNode[m.From] = append(byNode[m.From], m)
	}
	for _, moves := range byNode {
		all.Go(func() {
			for _, m := range moves {
				v := x.vms[slices.IndexFunc(x.vms, func(v *place.VM) bool { return v.Name == m.VM })]
				if !x.fits(v, m.To) {
					continue
				}
				if err := s.migrations.between(ctx, u, m.VM, m.From, m.To, true, nil); err != nil && ctx.Err() == nil {
					mu.Lock()
					failed = append(failed, fmt.Sprintf("%s to %s: %s", m.VM, m.To, fault.Summary(err)))
					v.Nodes = slices.DeleteFunc(v.Nodes, func(name string) bool { return name == m.To })
					mu.Unlock()
				}
			}
		})
	}
	all.Wait()
	slices.Sort(failed)
	return failed
}

// Start carries out the current proposal in a task. pre applies to the proposal's version.
func (s *Balancer) Start(ctx context.Context, u User, pre version.Precondition) (*task.Task, error) {
	b, err := s.Propose(ctx, u)
	if err == nil {
		err = pre.Check(b.Version)
	}
	if err == nil && len(b.Moves) == 0 {
		err = fault.New(fault.Conflict, "no migration helps: "+b.Why, "")
	}
	if err != nil {
		return nil, err
	}
	return s.local.Tasks.ForceStart(u.Name, fmt.Sprintf("balance the cluster: %d migrations", len(b.Moves)), 0, func(ctx context.Context, t *task.Task) error {
		return s.run(ctx, u, t, b.Moves, func(v1.BalanceMove) error { return nil })
	})
}

// run migrates the VMs one after the other, until before fails. The error names those that stay.
func (s *Balancer) run(ctx context.Context, u User, t *task.Task, moves []v1.BalanceMove, before func(v1.BalanceMove) error) error {
	const whole = 1000 // progress units of one migration
	var stay []error
	for i, m := range moves {
		if err := before(m); err != nil {
			return err
		}
		done := uint64(i) * whole
		err := s.migrations.between(ctx, u, m.VM, m.From, m.To, false, func(sent, total uint64) {
			t.Progress(done+whole*min(sent, total)/max(total, 1), uint64(len(moves))*whole)
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			stay = append(stay, fmt.Errorf("%s to %s: %s", m.VM, m.To, fault.Summary(err)))
		}
		t.Progress(done+whole, uint64(len(moves))*whole)
	}
	if len(stay) > 0 {
		return fault.New(fault.Conflict, "not all VMs were migrated: "+errors.Join(stay...).Error(), "ask for a new proposal")
	}
	return nil
}
