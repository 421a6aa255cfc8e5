package placement

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/core/place"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/control/vm/migrations"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/internal/plural"
	"ringo/internal/vmid"
	"ringo/node"
)

// After maxFailures of its prechecks, a VM goes only where one has passed. So do all VMs after maxProposals.
const maxFailures, maxProposals = 3, 10

// Balancer evens out the load of the members by live migration.
type Balancer struct {
	Node       *node.Node
	Cluster    *peers.Cluster
	Tasks      *task.Manager
	Migrations *migrations.Manager
	Overview   *overview.Collector
	History    replicated.Table // of place.History, by the VM's key
}

// proposal is a plan of migrations. A VM may be renamed before its turn comes, so vms has the VMs that were meant.
type proposal struct {
	v1.Balance
	vms refs
}

// refs has VMs by the names that they had at one time.
type refs map[string]vmid.Ref

// refsOf returns the VMs of a cluster. Namesakes have no ID there, so only their nodes tell them apart.
func refsOf(c *v1.Cluster) refs {
	all := refs{}
	for _, v := range c.VMs {
		ref := vmid.Ref{ID: vmid.ID(v.ID), Name: v.Name}
		if _, taken := all[v.Name]; taken {
			ref.ID = ""
		}
		all[v.Name] = ref
	}
	return all
}

// Propose finds migrations that even out the load and pass their precheck.
func (s *Balancer) Propose(ctx context.Context, u users.User) (v1.Balance, error) {
	p, err := s.propose(ctx, u, everyVM)
	return p.Balance, err
}

func everyVM(vms []*place.VM, _ refs) []*place.VM { return vms }

// propose plans the migrations that would balance the cluster. It moves only the VMs that movable returns.
func (s *Balancer) propose(ctx context.Context, u users.User, movable func([]*place.VM, refs) []*place.VM) (proposal, error) {
	b := proposal{Moves: []v1.BalanceMove{}, Nodes: []v1.BalanceNode{}}
	c, err := s.Overview.Get(ctx, u)
	if err != nil {
		return b, err
	}
	known, err := s.Cluster.HAVMs()
	if err != nil {
		return b, err
	}
	x := newPlacement(&c, known)
	b.vms = refsOf(&c)
	x.vms = movable(x.vms, b.vms)
	moves, after, why, err := x.plan(ctx, func(m place.Move) error { return s.Migrations.Between(ctx, u, m.VM, m.From, m.To, true, nil) })
	if err != nil {
		return b, err
	}
	for _, m := range moves {
		b.Moves = append(b.Moves, v1.BalanceMove(m))
	}
	for i, n := range x.nodes {
		b.Nodes = append(b.Nodes, v1.BalanceNode{
			Name: n.Name, Memory: n.Memory, CPUs: n.CPUs / 1000, MemoryBefore: n.UsedMemory, MemoryAfter: after[i].UsedMemory,
			WantedBefore: n.Wanted, WantedAfter: after[i].Wanted,
			CPUBefore: float64(n.UsedCPUs) / 10, CPUAfter: float64(after[i].UsedCPUs) / 10,
		})
	}
	b.Why, b.Version = why, version.Of(b.Moves)
	return b, nil
}

// plan returns moves that pass their precheck and the nodes after them, or says why there are none.
func (x *placement) plan(ctx context.Context, check func(place.Move) error) (moves []place.Move, after []*place.Node, why string, err error) {
	p := prechecks{placement: x, check: check, passed: map[string][]string{}, failures: map[string]int{}}
	for round := 1; ; round++ {
		after = nil
		for _, n := range x.nodes {
			after = append(after, n.Clone())
		}
		moves, why = place.Balance(after, x.vms)
		ok := p.run(moves)
		if ctx.Err() != nil {
			return nil, nil, "", ctx.Err()
		} else if ok {
			break
		}
		for _, v := range x.vms {
			if round >= maxProposals || p.failures[v.Name] >= maxFailures {
				v.Nodes = append([]string{v.Last}, p.passed[v.Name]...)
			}
		}
	}
	slices.Sort(p.failed)
	if why != "" && len(p.failed) > 0 {
		why += "; what would help cannot be: " + strings.Join(p.failed[:min(len(p.failed), maxProposals)], "; ")
	}
	return moves, after, why, nil
}

// prechecks has the results of the prechecks for one proposal.
type prechecks struct {
	*placement
	check func(place.Move) error

	mu       sync.Mutex          // guards the rest
	passed   map[string][]string // the destinations, by VM
	failures map[string]int      // by VM
	failed   []string            // the reasons
}

// run reports whether moves pass their prechecks. It takes a destination that fails from the VM's candidates.
// It skips a move for which another VM has to make room first.
func (p *prechecks) run(moves []place.Move) bool {
	before, byName, byNode := len(p.failed), map[string]*place.VM{}, map[string][]place.Move{}
	for _, v := range p.vms {
		byName[v.Name] = v
	}
	for _, m := range moves {
		if p.fits(byName[m.VM], m.To) && !slices.Contains(p.passed[m.VM], m.To) {
			byNode[m.From] = append(byNode[m.From], m)
		}
	}
	var all panics.Group
	for _, moves := range byNode {
		all.Go(func() {
			for _, m := range moves {
				err := p.check(m)
				locked.Do(&p.mu, func() {
					v := byName[m.VM]
					if err != nil {
						p.failed = append(p.failed, fmt.Sprintf("%s to %s: %s", m.VM, m.To, fault.SummaryWithAdvice(err)))
						p.failures[m.VM]++
						v.Nodes = slices.DeleteFunc(v.Nodes, func(name string) bool { return name == m.To })
					} else {
						p.passed[m.VM] = append(p.passed[m.VM], m.To)
					}
				})
			}
		})
	}
	all.Wait()
	return len(p.failed) == before
}

// Start carries out the current proposal in a task. pre applies to the proposal's version.
func (s *Balancer) Start(ctx context.Context, u users.User, pre version.Precondition) (*task.Task, error) {
	b, err := s.propose(ctx, u, everyVM)
	if err == nil {
		err = pre.Check(b.Version)
	}
	if err == nil && len(b.Moves) == 0 {
		err = errcode.Conflict.New("no migration helps: "+b.Why, "")
	}
	if err != nil {
		return nil, err
	}
	return s.Tasks.ForceStart(u.Name, "balance the cluster: "+plural.Of(len(b.Moves), "migration"), 0, func(ctx context.Context, t *task.Task) error {
		return s.run(ctx, u, t, b.Moves, b.vms, func(v1.BalanceMove) error { return nil })
	})
}

// groupOf returns the affinity group of an HA VM.
func (s *Balancer) groupOf(vm string) string {
	if v := s.Cluster.Member.VM(vm); v != nil {
		return v.Affinity
	}
	return ""
}

// run carries out moves in a task.
func (s *Balancer) run(ctx context.Context, u users.User, t *task.Task, moves []v1.BalanceMove, vms refs, before func(v1.BalanceMove) error) error {
	const whole = 1000 // progress units of one migration
	groupOf := func(vm string) string { return s.groupOf(vms[vm].Selector()) }
	return migrateAll(ctx, moves, groupOf, before, func(i int, m v1.BalanceMove) error {
		done, all := uint64(i)*whole, uint64(len(moves))*whole
		defer t.Progress(done+whole, all)
		return s.Migrations.Between(ctx, u, vms[m.VM].Selector(), m.From, m.To, false, func(sent, total uint64) {
			t.Progress(done+whole*min(sent, total)/max(total, 1), all)
		})
	})
}

// migrateAll migrates the VMs one after the other, until before fails. A group whose first VM fails stays, and
// one whose first VM has moved is completed. The error names the VMs that stay.
func migrateAll(ctx context.Context, moves []v1.BalanceMove, groupOf func(vm string) string, before func(v1.BalanceMove) error, migrate func(int, v1.BalanceMove) error) error {
	var stay []error
	var stopped error
	first := map[string]error{} // the result of each group's first migration
	for i, m := range moves {
		group := groupOf(m.VM)
		failed, begun := first[group]
		if failed != nil {
			stay = append(stay, fmt.Errorf("%s: it stays with its group %s", m.VM, group))
			continue
		}
		if stopped == nil {
			stopped = before(m)
		}
		if stopped != nil && !begun {
			continue
		}
		err := migrate(i, m)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			stay = append(stay, fmt.Errorf("%s to %s: %s", m.VM, m.To, fault.SummaryWithAdvice(err)))
		}
		if group != "" && !begun {
			first[group] = err
		}
	}
	if stopped == nil && len(stay) > 0 {
		return errcode.Conflict.New("not all VMs were migrated: "+errors.Join(stay...).Error(), "ask for a new proposal")
	}
	return errors.Join(append(stay, stopped)...)
}
