package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

// lookAgain is how often a proposal is made anew because something is in the way of a move.
const lookAgain = 10

func (s *Server) balanceRoutes(r *routes) {
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/cluster/balance", "propose-balance", "Say which VMs of the cluster should move, so that no node has much more load than the others"),
		func(ctx context.Context, _ *nothing) (*body[v1.Balance], error) {
			b, err := s.proposal(ctx, whoIs(ctx))
			return &body[v1.Balance]{b}, err
		})
	balance := operation(http.MethodPost, "/v1/cluster/balance", "balance-cluster", "Move the VMs that should move, one after the other, while they run")
	balance.DefaultStatus = http.StatusAccepted
	add(r, v1.RoleAdminister, balance, func(ctx context.Context, in *struct{ Change }) (*body[v1.Task], error) {
		who := whoIs(ctx)
		b, err := s.proposal(ctx, who)
		if err == nil {
			err = in.check(b.Version)
		}
		if err == nil && len(b.Moves) == 0 {
			err = fault(http.StatusConflict, "no move helps: "+b.Why, "")
		}
		if err != nil {
			return nil, err
		}
		return taskBody(s.tasks.beginAnyway(who, fmt.Sprintf("balance the cluster: %d moves", len(b.Moves)), 0, func(ctx context.Context, t *task) error {
			return s.balance(ctx, who, t, b.Moves)
		}))
	})
}

// scales are the nodes and running VMs of a cluster as the package place weighs them. CPUs
// are thousandths there.
type scales struct {
	nodes []*place.Node
	vms   []*place.VM
	free  map[string]uint64 // memory at this moment
}

// weigh puts a cluster on scales.
func weigh(c *v1.Cluster, known map[string]state.VM) *scales {
	x := &scales{free: map[string]uint64{}}
	var names []string
	for i := range c.Members {
		m := &c.Members[i]
		if m.Witness || m.Away || m.Problem != "" {
			continue
		}
		x.nodes = append(x.nodes, &place.Node{Name: m.Name, Memory: m.Memory.Total, CPUs: 1000 * m.CPUs, UsedMemory: m.Memory.Total - min(m.Memory.Free, m.Memory.Total)})
		x.free[m.Name], names = m.Memory.Free, append(names, m.Name)
	}
	for i := range c.VMs {
		v := &c.VMs[i]
		at := slices.IndexFunc(x.nodes, func(n *place.Node) bool { return n.Name == v.Node })
		if at < 0 || v.State != v1.StateRunning && v.State != v1.StatePaused {
			continue
		}
		k := known[v.Name]
		p := &place.VM{Name: v.Name, Memory: v.Memory, CPUs: int(10 * v.Usual), Last: v.Node}
		if !v.Protected || k.Owner != v.Node {
			x.nodes[at].UsedCPUs += p.CPUs
			continue
		}
		p.Priority, p.Apart = k.Priority, k.Apart
		x.nodes[at].UsedMemory -= min(x.nodes[at].UsedMemory, p.Memory)
		x.nodes[at].Add(p)
		p.Nodes = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return name != v.Node && (slices.Contains(v.Barred, name) || len(k.Nodes) > 0 && !slices.Contains(k.Nodes, name))
		})
		if v.State == v1.StateRunning {
			x.vms = append(x.vms, p)
		}
	}
	return x
}

// proposal finds moves that help, and makes sure that nothing is in their way.
func (s *Server) proposal(ctx context.Context, who *identity) (v1.Balance, error) {
	b := v1.Balance{Moves: []v1.BalanceMove{}, Nodes: []v1.BalanceNode{}}
	c, err := s.cluster(ctx, who)
	if err != nil {
		return b, err
	}
	known := map[string]state.VM{}
	if err := s.cfg.Cluster.View(func(v agent.View) {
		if v.State != nil {
			for name, x := range v.VMs {
				known[name] = *x
			}
		}
	}); err != nil {
		return b, err
	}
	x := weigh(&c, known)
	var inTheWay []string
	for range lookAgain {
		after := make([]*place.Node, len(x.nodes))
		for i, n := range x.nodes {
			after[i] = n.Clone()
		}
		moves, why := place.Balance(after, x.vms)
		obstacles := s.tryMoves(ctx, who, x, moves)
		if err := ctx.Err(); err != nil {
			return b, err
		}
		if len(obstacles) > 0 {
			inTheWay = append(inTheWay, obstacles...)
			continue
		}
		for _, m := range moves {
			b.Moves = append(b.Moves, v1.BalanceMove{VM: m.VM, From: m.From, To: m.To})
		}
		for i, n := range x.nodes {
			b.Nodes = append(b.Nodes, v1.BalanceNode{
				Name: n.Name, Memory: n.Memory, CPUs: n.CPUs / 1000, MemoryBefore: n.UsedMemory, MemoryAfter: after[i].UsedMemory,
				CPUBefore: float64(n.UsedCPUs) / 10, CPUAfter: float64(after[i].UsedCPUs) / 10,
			})
		}
		if b.Why = why; why != "" && len(inTheWay) > 0 {
			b.Why += "; what would help cannot be: " + strings.Join(inTheWay, "; ")
		}
		b.Version = versionOf(b.Moves)
		return b, nil
	}
	return b, fault(http.StatusConflict, "too much is in the way of VMs that should move: "+strings.Join(inTheWay, "; "), "clear that away")
}

// tryMoves has the nodes look what is in the way of moves, and says it. Such a VM does not
// get that node again. Where a VM that is still there has to leave first, the move itself
// will tell.
func (s *Server) tryMoves(ctx context.Context, who *identity, x *scales, moves []place.Move) (obstacles []string) {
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
				if x.free[m.To] < v.Memory {
					continue
				}
				if err := s.send(ctx, who, m.VM, m.From, m.To, true, nil); err != nil && ctx.Err() == nil {
					mu.Lock()
					obstacles = append(obstacles, fmt.Sprintf("%s to %s: %s", m.VM, m.To, problemOf(err)))
					v.Nodes = slices.DeleteFunc(v.Nodes, func(name string) bool { return name == m.To })
					mu.Unlock()
				}
			}
		})
	}
	all.Wait()
	slices.Sort(obstacles)
	return obstacles
}

// balance moves VMs, one after the other. The error names those that do not move.
func (s *Server) balance(ctx context.Context, who *identity, t *task, moves []v1.BalanceMove) error {
	const whole = 1000 // of a move
	var stay []error
	for i, m := range moves {
		done := uint64(i) * whole
		err := s.send(ctx, who, m.VM, m.From, m.To, false, func(sent, total uint64) {
			t.progress(done+whole*min(sent, total)/max(total, 1), uint64(len(moves))*whole)
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			stay = append(stay, fmt.Errorf("%s to %s: %s", m.VM, m.To, problemOf(err)))
		}
		t.progress(done+whole, uint64(len(moves))*whole)
	}
	if len(stay) > 0 {
		return fault(http.StatusConflict, "not all VMs have moved: "+errors.Join(stay...).Error(), "look again what helps")
	}
	return nil
}
