package overview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/control/host"
	"ringo/control/peers"
	"ringo/control/users"
	"ringo/control/vms"
	"ringo/hv/cpuid"
	"ringo/internal/oplock"
	"ringo/node/log"
)

// overviewTTL is the lifetime of a cached overview.
const overviewTTL = time.Second

// Collector collects the status of the whole cluster.
type Collector struct {
	Cluster *peers.Cluster
	VMs     *vms.Manager
	Host    *host.Host

	stale    atomic.Bool
	mu       oplock.Mutex // guards what follows
	at       time.Time
	last     v1.Cluster
	versions map[string]uint64 // of the HA VMs in last
}

// Invalidate makes the next Get ask the nodes again.
func (o *Collector) Invalidate() { o.stale.Store(true) }

// Get asks all members for their status. The result is shared, and must not be changed.
func (o *Collector) Get(ctx context.Context, u users.User) (v1.Cluster, error) {
	m, err := o.Cluster.Membership()
	if err != nil {
		return v1.Cluster{}, err
	}
	if len(u.Tags) > 0 {
		u = o.Cluster.SystemUser() // other nodes would leave VMs out
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	versions := map[string]uint64{}
	o.Cluster.View(func(v agent.View) {
		for name, x := range v.VMs {
			versions[name] = x.Version
		}
	})
	if !o.stale.Swap(false) && time.Since(o.at) < overviewTTL && maps.Equal(versions, o.versions) {
		return o.last, nil
	}
	c := v1.Cluster{Self: m.Self(), CanUpdate: true, Members: []v1.Member{}, VMs: []v1.ClusterVM{}, Links: []v1.Link{}, Moves: []v1.Moving{}}
	var protected []state.VM
	err = m.View(func(v agent.View) {
		if v.State == nil {
			return
		}
		c.Name, c.PreferredSite, c.Failover, c.AutoBalance = v.Name, v.Policy.PreferredSite, v.Policy.Failover, v.Policy.Balance
		for _, name := range v.Names() {
			x := v.Members[name]
			c.Members = append(c.Members, v1.Member{
				Name: name, Addresses: append([]string{}, x.API...), Leads: v.Leader == name, Votes: slices.Contains(v.Voters, name),
				Site: x.Site, Away: x.Maintenance, Witness: x.Witness, CPUs: x.CPUs, Memory: v1.Memory{Total: x.Memory}, Health: v1.Health{Problems: []string{}},
			})
		}
		for _, x := range v.VMs {
			protected = append(protected, *x)
		}
	})
	if err != nil {
		return c, err
	}
	ctx = context.WithoutCancel(ctx) // other callers get the result too; peers.Timeout bounds it
	found, links, moves := make([][]v1.VM, len(c.Members)), make([][]v1.Link, len(c.Members)), make([][]v1.Moving, len(c.Members))
	updates := make([]*v1.RollingUpdate, len(c.Members))
	var all sync.WaitGroup
	for i := range c.Members {
		x := &c.Members[i]
		if x.Witness {
			all.Go(func() { x.Problem = fault.Summary(peers.PingWitness(ctx, m, x.Name)) })
			continue
		}
		all.Go(func() {
			n, vms, err := o.status(ctx, u, x.Name)
			if x.Problem = fault.Summary(err); err == nil {
				x.Software, x.Memory, x.Load, x.Health, found[i], links[i], moves[i] = n.Software, n.Memory, n.Load, n.Health, vms, n.Links, n.Moves
				updates[i], x.Level = n.Update, n.Level
			}
		})
	}
	all.Wait()
	c.Update, c.Shortfall = cmp.Or(updates...), log.Printable(m.LostCapacity())
	c.VMs = mergeVMs(c.Members, found, protected)
	c.Links = append(c.Links, slices.Concat(links...)...)
	c.Moves = append(c.Moves, slices.Concat(moves...)...)
	for i := range c.VMs {
		v := &c.VMs[i]
		if v.Protected && v.Node == "" {
			why := o.Cluster.WhyUnplaced(v.Name, c.Members)
			v.Unplaced, v.Reason = why != "", cmp.Or(why, v.Reason)
		}
		if v.Protected && (v.Node == "" || v.State == v1.StateUnknown) {
			v.Tags = o.VMs.Tags(v.Name)
		}
	}
	compareProcessors(&c, m.Processors())
	o.at, o.last, o.versions = time.Now(), c, versions
	return c, nil
}

// status asks one member.
func (o *Collector) status(ctx context.Context, u users.User, name string) (n v1.Node, vms []v1.VM, err error) {
	if name == o.Cluster.Self {
		return o.Host.Status(), o.VMs.List(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	peer := o.Cluster.Peers.API(u, name)
	if n, err = peer.Status(ctx); err == nil {
		vms, err = peer.VMs(ctx)
	}
	return n, vms, err
}

// mergeVMs joins the VMs that each member reports with the HA VMs of the cluster's state.
func mergeVMs(members []v1.Member, found [][]v1.VM, protected []state.VM) []v1.ClusterVM {
	all := []v1.ClusterVM{}
	for i, vms := range found {
		for _, v := range vms {
			owned := slices.ContainsFunc(protected, func(p state.VM) bool { return p.Name == v.Name && p.Owner == members[i].Name })
			all = append(all, v1.ClusterVM{
				Name: v.Name, Node: members[i].Name, Protected: owned, State: v.State, Reason: v.Reason, Waiting: v.Waiting, Uptime: v.Uptime,
				VCPUs: v.Definition.VCPUs, Memory: v.Definition.Memory, Load: v.Load, Usual: v.Usual, Barred: v.Barred, Tags: v.Latest().Tags,
				Addresses: v.Addresses, Pending: len(v.Pending), Failure: v.Failure,
			})
		}
	}
	for _, p := range protected {
		if i := slices.IndexFunc(all, func(v v1.ClusterVM) bool { return v.Protected && v.Name == p.Name }); i >= 0 {
			all[i].Site, all[i].Protection = p.Site, new(vms.Protection(&p))
			continue
		}
		x := v1.ClusterVM{Name: p.Name, Site: p.Site, Node: p.Owner, Protected: true, State: v1.StateStopped, VCPUs: p.CPUs, Memory: p.Memory, Protection: new(vms.Protection(&p))}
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

func processor(b *cpuid.Baseline) *v1.Processor {
	if b == nil {
		return nil
	}
	return &v1.Processor{Vendor: string(b.Vendor), AddressBits: int(b.PhysAddrBits), Features: append([]string{}, b.Features...)}
}

// compareProcessors fills in each member's CPU features, and those that only this member is missing.
func compareProcessors(c *v1.Cluster, p member.Processors) {
	c.Processor = processor(p.Common)
	for i := range c.Members {
		m := &c.Members[i]
		own, ok := p.Offers[m.Name]
		if !ok {
			continue
		}
		m.Processor = processor(&own)
		var others []cpuid.Baseline
		for name, b := range p.Offers {
			if name != m.Name {
				others = append(others, b)
			}
		}
		if len(others) > 0 {
			m.Lacks = own.Lacks(cpuid.Common(others))
		}
	}
}
