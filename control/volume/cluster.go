package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/advice"
	v1 "ringo/api/v1"
	"ringo/control/version"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
)

const (
	// maxDegraded is how many degraded volumes the details of a pool list.
	maxDegraded = 100
	// watchInterval is the least time between two events about cluster pools.
	watchInterval = 500 * time.Millisecond
)

// Cluster has the facts about a cluster that the catalog lacks.
type Cluster interface {
	// Nodes lists the members that run VMs, by name.
	Nodes() []Node
	// SalvageNVRAM gives an HA VM the NVRAM of a stale copy of its volume.
	SalvageNVRAM(ctx context.Context, vm string) error
	// RemoteVMs returns the non-HA VMs of the other nodes.
	RemoteVMs(ctx context.Context) ([]v1.VM, error)
}

// Node is a member of the cluster.
type Node struct {
	Name, Site string
	Self       bool
	Silent     bool // this node gets no heartbeats from it
}

// catalog is the latest one; an empty one outside a cluster.
func (m *Manager) catalog() *catalog.State {
	if c := m.node.Pools.Cluster(); c != nil {
		return c.State()
	}
	return catalog.New()
}

// catalogOf returns the latest catalog that contains a pool. For a plain pool it returns an empty catalog.
func (m *Manager) catalogOf(pool string) *catalog.State {
	if c := m.node.Pools.Manager(pool); c != nil {
		return c.State()
	}
	return catalog.New()
}

func (m *Manager) describeClusterPool(s *catalog.State, name string, p *clusterpool.Pool) v1.Pool {
	x := v1.Pool{Name: name, Cluster: m.node.Pools.Local(name) == nil, Copies: s.Pools[name].Copies, Volumes: len(p.Volumes())}
	var luns []string
	for _, l := range s.LUNsOf(name) {
		luns = append(luns, l.String())
	}
	x.Device = strings.Join(luns, ",")
	if pools := m.node.Pools.Manager(name); pools != nil {
		x.Integrity = describeIntegrity(pools, name)
	}
	locked := storage.WhyLocked(m.node.Pools.Manager(name), s.Pools[name])
	x.Encrypted, x.Locked = s.Pools[name].Encryption != nil, locked != ""
	if x.Encrypted && x.Volumes == 0 {
		x.SealedVMs = v1.NamesOf(m.node.VMs.SealedWith(s.Pools[name].KeyID())...)
	}
	switch x.Size, x.Free = p.Space(); {
	case s.Pools[name].Adopting:
		x.Free, x.Problem = 0, "its adoption is not complete"
	case x.Locked:
		x.Problem = locked
	case x.Size == 0:
		x.Problem = "it has no LUN"
	default:
		x.Warning = cmp.Or(m.node.SAN.ShareShortage(name), storage.Shortage(x.Size, x.Free).Text)
	}
	for _, v := range storage.Degraded(m.node.Pools.Manager(name), name) {
		x.DegradedVolumes, x.ResyncLeft = x.DegradedVolumes+1, x.ResyncLeft+resyncLeft(v)
	}
	return x
}

func resyncLeft(v *catalog.Volume) (n uint64) {
	for _, g := range v.Legs {
		if g.Resync != nil {
			n += g.Resync.Left
		}
	}
	return n
}

// Pool describes a pool. For a cluster pool or local pool, it includes the LUNs, their routes and the degraded
// volumes.
func (m *Manager) Pool(name string) (v1.PoolDetails, error) {
	d := v1.PoolDetails{LUNs: []v1.PoolLUN{}, Degraded: []v1.VolumeDetails{}}
	p, s, x := m.node.Pools.SlabPool(name), m.catalogOf(name), m.newIndex()
	if p == nil || s.Pools[name] == nil {
		plain, err := m.node.Pools.Find(name)
		if err == nil {
			d.Pool = describePool(plain)
		} else if m.node.Pools.Local(name) != nil {
			d.Pool, err = v1.Pool{Name: name, Problem: log.Printable(advice.Text(err))}, nil
		}
		return d, err
	}
	d.Pool, d.Slab = m.describeClusterPool(s, name, p), s.Pools[name].Slab
	d.LUNs = append(d.LUNs, m.LUNsWithProgress(name)...)
	d.Unlock = m.UnlockMethods(name)
	degraded := storage.Degraded(m.node.Pools.Manager(name), name)
	slices.SortStableFunc(degraded, func(a, b *catalog.Volume) int { return cmp.Compare(min(resyncLeft(b), 1), min(resyncLeft(a), 1)) })
	all := p.Volumes()
	for _, v := range degraded[:min(len(degraded), maxDegraded)] {
		d.Degraded = append(d.Degraded, x.details(v.FullName(), pool.Info{Name: v.Name, Size: v.Size, Used: v.Used, InUse: v.User() != ""}, all))
	}
	return d, nil
}

// LUNs describes the LUNs of a cluster pool or local pool, with each node's route to them. For other nodes it
// shows the last route that they used, even if that route has since failed.
func (m *Manager) LUNs(pool string) (all []v1.PoolLUN) {
	pools, c := m.node.Pools.Manager(pool), m.cluster
	if pools == nil || c == nil && m.node.Pools.Local(pool) == nil {
		return nil
	}
	s, nodes, paths := pools.State(), []Node{{Name: m.node.Config.Node().Name, Self: true}}, map[string][]v1.Path{}
	if m.node.Pools.Local(pool) == nil {
		nodes = c.Nodes()
	}
	for _, l := range m.node.SAN.List() {
		paths[l.Name] = DescribePaths(l.Paths)
	}
	for _, l := range s.LUNsOf(pool) {
		slab := s.Pools[pool].Slab
		x := v1.PoolLUN{Name: s.NameOf(l), ID: lunID(l.ID), Site: l.Site, Size: uint64(l.Slabs) * slab, Free: uint64(l.FreeSlabs()) * slab, Routes: []v1.Route{}}
		x.ChecksumErrors, x.ReadErrors = l.Errors.Checksum, l.Errors.Read
		for _, n := range nodes {
			r := v1.Route{Node: n.Name, Site: n.Site, Outdated: n.Silent}
			last, ok := l.Routes[n.Name]
			if n.Self {
				now := pools.Route(l.ID)
				last.Via = now.Via
				ok = now.Ready && !now.Failed
				r.Redirected = now.Redirected
				r.Paths = paths[x.Name]
				r.IO = DescribeIO(&now.Latency)
				if now.Why != nil && (!ok || now.Via != "" && l.Node == "") {
					r.Reason = log.Printable(advice.Text(now.Why))
				}
			}
			switch {
			case !ok:
				r.State = v1.RouteNone
			case last.Via == "":
				r.State = v1.RouteDirect
			default:
				r.State, r.Via = v1.RouteRedirected, last.Via
			}
			x.Routes = append(x.Routes, r)
		}
		all = append(all, x)
	}
	return all
}

// DescribePaths converts the paths to a LUN for the API.
func DescribePaths(paths []block.Path) (all []v1.Path) {
	for _, p := range paths {
		all = append(all, v1.Path{Portal: p.Portal, State: p.State, Reason: log.Printable(p.Why)})
	}
	return all
}

// OnlyOn lists the volumes whose only current and reachable copy is on a disk of a node.
func (m *Manager) OnlyOn(node string) (names []string) {
	domain, pools := (&catalog.LUN{Node: node}).Domain(), m.node.Pools.Cluster()
	for _, v := range m.catalog().Volumes {
		elsewhere := func(g catalog.Leg) bool { return g.Domain != domain && pools.Available(&g) }
		there := func(g catalog.Leg) bool { return g.State == catalog.Current && g.Domain == domain }
		if v.Listed() && !v.Incomplete && slices.ContainsFunc(v.Legs, there) && !slices.ContainsFunc(v.Legs, elsewhere) {
			names = append(names, v.FullName())
		}
	}
	slices.Sort(names)
	return names
}

// Resync describes the stale copies on the disks of a node; nil if there are none.
func (m *Manager) Resync(node string) *v1.Resync {
	domain, r := (&catalog.LUN{Node: node}).Domain(), v1.Resync{}
	for _, v := range m.catalog().Volumes {
		if v.Listed() && slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return g.State == catalog.Stale && g.Domain == domain }) {
			r.Copies, r.Left = r.Copies+1, r.Left+resyncLeft(v)
		}
	}
	if r.Copies == 0 {
		return nil
	}
	return &r
}

// Watch publishes the changes of the catalog, of routes and of paths until ctx ends.
func (m *Manager) Watch(ctx context.Context) {
	var clock uint64
	var routes string
	for wait.Sleep(ctx, watchInterval) {
		clocks, now := uint64(0), ""
		for _, pools := range m.node.Pools.Managers() {
			s := pools.State()
			clocks, now = clocks+s.Clock, now+m.routesVersion(s)
		}
		if clocks != clock {
			m.events.Changed("volumes")
		}
		if clocks != clock || now != routes {
			m.events.Changed("pools")
		}
		clock, routes = clocks, now
	}
}

// routesVersion changes with the state of any route or path; it is empty without cluster pools.
func (m *Manager) routesVersion(s *catalog.State) string {
	if len(s.Pools) == 0 {
		return ""
	}
	states := map[string]string{}
	for name := range s.Pools {
		for _, l := range m.LUNs(name) {
			for _, r := range l.Routes {
				states[l.Name] += fmt.Sprintln(r.Node, r.State, r.Via, r.Outdated)
				for _, p := range r.Paths {
					states[l.Name] += p.State
				}
			}
		}
	}
	return version.Of(states)
}
