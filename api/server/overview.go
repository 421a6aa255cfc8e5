package server

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/internal/oplock"
	"ringo/node/log"
)

// freshTime is how long an overview is shown to others too.
const freshTime = time.Second

// overview is what was last seen of the whole cluster.
type overview struct {
	old  atomic.Bool // something was changed by this node since
	mu   oplock.Mutex
	at   time.Time
	last v1.Cluster
}

// cluster asks all nodes how they are.
func (s *Server) cluster(ctx context.Context, who *identity) (v1.Cluster, error) {
	m, err := s.membership()
	if err != nil {
		return v1.Cluster{}, err
	}
	o := &s.overview
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.old.Swap(false) && time.Since(o.at) < freshTime {
		return o.last, nil
	}
	c := v1.Cluster{Self: m.Self(), Members: []v1.Member{}, VMs: []v1.ClusterVM{}, Links: []v1.Link{}, Moves: []v1.Moving{}}
	var protected []state.VM
	err = m.View(func(v agent.View) {
		if v.State == nil {
			return
		}
		c.Name = v.Name
		for _, name := range v.Names() {
			x := v.Members[name]
			c.Members = append(c.Members, v1.Member{
				Name: name, Addresses: append([]string{}, x.API...), Leads: v.Leader == name, Votes: slices.Contains(v.Voters, name),
				Away: x.Away, Witness: x.Witness, CPUs: x.CPUs, Memory: v1.Memory{Total: x.Memory}, Health: v1.Health{Problems: []string{}},
			})
		}
		for _, x := range v.VMs {
			protected = append(protected, *x)
		}
	})
	if err != nil {
		return c, err
	}
	ctx = context.WithoutCancel(ctx) // others are shown it too; peerTime ends it
	found, links, moves := make([][]v1.VM, len(c.Members)), make([][]v1.Link, len(c.Members)), make([][]v1.Moving, len(c.Members))
	var all sync.WaitGroup
	for i := range c.Members {
		x := &c.Members[i]
		if x.Witness {
			continue
		}
		all.Go(func() {
			n, vms, err := s.peers.state(ctx, who, x.Name)
			if x.Problem = problemOf(err); err == nil {
				x.Software, x.Memory, x.Load, x.Health, found[i], links[i], moves[i] = n.Software, n.Memory, n.Load, n.Health, vms, n.Links, n.Moves
			}
		})
	}
	all.Wait()
	c.VMs = s.gather(c.Members, found, protected)
	c.Links = append(c.Links, slices.Concat(links...)...)
	c.Moves = append(c.Moves, slices.Concat(moves...)...)
	for i := range c.VMs {
		if v := &c.VMs[i]; v.Protected && v.Node == "" {
			v.Reason = cmp.Or(s.missing(v.Name, c.Members), v.Reason)
		}
	}
	compare(&c, m.Processors())
	o.at, o.last = time.Now(), c
	return c, nil
}

// gather joins what nodes say of their VMs with what the cluster knows.
func (s *Server) gather(members []v1.Member, found [][]v1.VM, protected []state.VM) []v1.ClusterVM {
	all := []v1.ClusterVM{}
	for i, vms := range found {
		for _, v := range vms {
			mine := slices.ContainsFunc(protected, func(p state.VM) bool { return p.Name == v.Name && p.Owner == members[i].Name })
			all = append(all, v1.ClusterVM{
				Name: v.Name, Node: members[i].Name, Protected: mine, State: v.State, Reason: v.Reason, Uptime: v.Uptime,
				VCPUs: v.Definition.VCPUs, Memory: v.Definition.Memory, Load: v.Load, Usual: v.Usual, Barred: v.Barred,
			})
		}
	}
	for _, p := range protected {
		if slices.ContainsFunc(all, func(v v1.ClusterVM) bool { return v.Protected && v.Name == p.Name }) {
			continue
		}
		x := v1.ClusterVM{Name: p.Name, Node: p.Owner, Protected: true, State: v1.StateStopped, VCPUs: p.CPUs, Memory: p.Memory}
		i := slices.IndexFunc(members, func(m v1.Member) bool { return m.Name == p.Owner })
		switch {
		case i >= 0 && members[i].Problem != "":
			x.State, x.Reason = v1.StateUnknown, "its node does not answer"
		case p.On:
			x.Reason = "about to start"
		}
		all = append(all, x)
	}
	slices.SortFunc(all, func(a, b v1.ClusterVM) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	return all
}

// missing says why a VM that shall run has no node, or "" if one is about to get it.
func (s *Server) missing(name string, members []v1.Member) (why string) {
	_ = s.cfg.Cluster.View(func(v agent.View) {
		if v.State == nil || v.VMs[name] == nil || !v.VMs[name].On || v.VMs[name].Owner != "" {
			return
		}
		why = core.Missing(v.State, v.VMs[name], func(node string) bool {
			return !slices.ContainsFunc(members, func(m v1.Member) bool { return m.Name == node && m.Problem != "" })
		})
	})
	if why != "" {
		why = "finds no node: " + log.Printable(why)
	}
	return why
}
