package overview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/node/host"
	"ringo/control/user/users"
	"ringo/control/vm/locate"
	"ringo/control/vm/vms"
	"ringo/hv/cpuid"
	"ringo/internal/oplock"
	"ringo/internal/panics"
	"ringo/node/log"
)

// overviewTTL is the lifetime of a cached overview.
const overviewTTL = time.Second

// Collector collects the status of the whole cluster.
type Collector struct {
	Cluster *peers.Cluster
	VMs     *vms.Manager
	Host    *host.Host
	Locator *locate.Locator

	rows     rows
	stale    atomic.Bool
	mu       oplock.Mutex // guards what follows
	at       time.Time
	last     v1.Cluster
	versions map[string]uint64 // the versions of the HA VMs when last was collected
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
		u = o.Cluster.SystemUser() // the result is shared, and other nodes would hide VMs from this user
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	versions, _ := member.Read(o.Cluster.Member, func(v agent.View) map[string]uint64 {
		versions := map[string]uint64{}
		for key, x := range v.VMs {
			versions[key] = x.Version
		}
		return versions
	})
	if !o.stale.Swap(false) && time.Since(o.at) < overviewTTL && maps.Equal(versions, o.versions) {
		return o.last, nil
	}
	empty := v1.Cluster{Self: m.Self(), CanUpdate: true, CanUpdateLive: true, Members: []v1.Member{}, VMs: []v1.ClusterVM{}, Links: []v1.Link{}, Moves: []v1.Moving{}}
	c, err := member.Read(m, func(v agent.View) v1.Cluster {
		c := empty
		c.Name = v.Name
		c.PreferredSite = v.Policy.PreferredSite
		c.Failover = v.Policy.Failover
		c.AutoBalance = v.Policy.Balance
		if v.SuspensionAge < v.Suspension.Wait {
			c.Suspension = &v1.HASuspension{Until: member.SuspensionEnd(v), Awaited: v.Suspension.Awaited}
		}
		for _, name := range v.Names() {
			x := v.Members[name]
			c.Members = append(c.Members, v1.Member{
				Name: name, Addresses: append([]string{}, x.API...), Leads: v.Leader == name, Votes: slices.Contains(v.Voters, name),
				Site: x.Site, Away: x.Maintenance, Witness: x.Witness, CPUs: x.CPUs, Memory: v1.Memory{Total: x.Memory}, Health: v1.Health{Problems: []string{}},
			})
		}
		return c
	})
	if err != nil {
		c = empty
	}
	if agent.IgnoreNoState(err) != nil {
		return c, err
	}
	ctx = context.WithoutCancel(ctx) // other callers share the result; peers.Timeout still applies
	found, links, moves := make([][]v1.VM, len(c.Members)), make([][]v1.Link, len(c.Members)), make([][]v1.Moving, len(c.Members))
	updates := make([]*v1.RollingUpdate, len(c.Members))
	patience := o.Cluster.Patience()
	var all panics.Group
	for i := range c.Members {
		x := &c.Members[i]
		if x.Witness {
			all.Go(func() { x.Problem = fault.Summary(peers.PingWitness(ctx, m, x.Name)) })
			continue
		}
		all.Go(func() {
			n, vms, err := o.status(ctx, u, x.Name, patience(x.Name))
			x.Problem = fault.Summary(err)
			if err == nil {
				x.Software = n.Software
				x.Memory = n.Memory
				x.Load = n.Load
				x.Own = n.Own
				x.CPUReserve = n.CPUReserve
				x.Health = n.Health
				x.TasksChanged = n.TasksChanged
				found[i] = vms
				links[i] = n.Links
				moves[i] = n.Moves
				updates[i], x.Level = n.Update, n.Level
			}
		})
	}
	all.Wait()
	c.Update, c.Shortfall = cmp.Or(updates...), log.Printable(m.LostCapacity())
	c.VMs = o.summarize(c.Members, found)
	c.Links = append(c.Links, slices.Concat(links...)...)
	c.Moves = append(c.Moves, slices.Concat(moves...)...)
	compareProcessors(&c, m.Processors())
	o.at, o.last, o.versions = time.Now(), c, versions
	return c, nil
}

// status asks one member.
func (o *Collector) status(ctx context.Context, u users.User, name string, timeout time.Duration) (n v1.Node, vms []v1.VM, err error) {
	if name == o.Cluster.Self {
		return o.Host.Status(), o.VMs.List(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if n, err = o.Cluster.Peers.API(u, name).Node().Get(ctx); err == nil {
		vms, err = o.Locator.Lists.Fetch(ctx, o.Cluster.Peers.API(o.Cluster.SystemUser(), name), name)
	}
	return n, vms, err
}

// summarize lists the cluster's VMs. reported holds the VMs of each member, in the order of members.
func (o *Collector) summarize(members []v1.Member, reported [][]v1.VM) []v1.ClusterVM {
	found := map[string][]v1.VM{}
	for i, m := range members {
		if m.Problem == "" {
			found[m.Name] = reported[i]
		}
	}
	merged := o.Locator.Merge(found)
	all := make([]v1.ClusterVM, 0, len(merged))
	ha, _ := o.Cluster.HAVMs()
	for i := range merged {
		v := &merged[i]
		x := v1.ClusterVM{
			Name: v.Name, ID: v.ID, Node: v.Node, Protected: v.Protected, State: v.State, Reason: v.Reason, Waiting: v.Waiting, Uptime: v.Uptime,
			VCPUs: v.Definition.VCPUs, Memory: v.Definition.Memory, Load: v.Load, Usual: v.Usual, Barred: v.Barred, Tags: v.Latest().Tags,
			Addresses: v.Addresses, Pending: len(v.Pending), Failure: v.Failure, Template: v.Definition.Template, Reverting: v.Reverting,
			FaultTolerance: v.FaultTolerance, Status: v.Status, Storage: v.Storage, Starts: v.Starts,
			Restore: v.Restore, Folder: v.Latest().Folder, Leased: v.Leased,
		}
		if p, ok := ha[v.Name]; ok && v.Protected {
			x.Site, x.Protection = p.Site, new(vms.Protection(&p))
		}
		if v.Protected && (v.Node == "" || v.State == v1.StateUnknown) {
			why := o.Cluster.WhyUnplaced(v.Name, members)
			x.Unplaced, x.Reason = why != "", cmp.Or(why, v.Reason)
		}
		all = append(all, x)
	}
	return all
}

func processor(b *cpuid.Baseline) *v1.Processor {
	if b == nil {
		return nil
	}
	return &v1.Processor{Vendor: string(b.Vendor), AddressBits: int(b.PhysAddrBits), Features: append([]string{}, b.Features...), Nested: b.Nested}
}

// compareProcessors fills in each member's CPU features, and the features that all other members have but it
// lacks.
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
