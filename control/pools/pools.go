package pools

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/volume"
	"ringo/internal/panics"
	"ringo/node"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

// Manager creates and changes cluster pools and local pools. A LUN is named SAN/NUMBER, or NODE:DISK if it is a
// node's own disk. Such a disk is added by its node.
type Manager struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Tasks   *task.Manager
	Volumes *volume.Manager
}

func (p *Manager) manager() (*clusterpool.Manager, error) {
	if _, err := p.Cluster.Membership(); err != nil {
		return nil, err
	}
	if m := p.Node.Pools.Cluster(); m != nil {
		return m, nil
	}
	return nil, member.ErrNoCluster
}

// existing returns the manager of a cluster pool or local pool. It fails for a plain pool or an unknown name.
func (p *Manager) existing(name string) (*clusterpool.Manager, error) {
	if m := p.Node.Pools.Manager(name); m != nil {
		return m, nil
	}
	if _, unknown := p.Node.Pools.Find(name); unknown != nil {
		return nil, unknown
	}
	return nil, errcode.Invalid.Suggest(name+" is a plain pool on one device, and this needs a local pool or a cluster pool", remedy.CreateLocalPool)
}

// Create creates a cluster pool from LUNs, or a local pool from disks. If any of them cannot be added, the pool is
// deleted again.
func (p *Manager) Create(ctx context.Context, u users.User, n v1.NewClusterPool) error {
	if n.LUNs = p.withNumbers(n.LUNs...); n.Size != 0 && !slices.ContainsFunc(n.LUNs, p.onShare) {
		return errSize()
	}
	if areDisks(n.LUNs...) {
		return p.createLocal(ctx, n)
	}
	m, err := p.manager()
	if err != nil {
		return err
	}
	luns, err := p.parseLUNs(n.LUNs)
	if err != nil {
		return err
	}
	domains := map[string]bool{}
	for _, l := range luns {
		domains[l.Domain()] = true
	}
	copies := cmp.Or(n.Copies, min(len(domains), 2))
	if copies > len(domains) {
		return errcode.Invalid.New(fmt.Sprintf("copies: each of %d needs a SAN or a node of its own, and the LUNs are in %d", copies, len(domains)), "")
	}
	if err := p.checkName(ctx, u, n.Name); err != nil {
		return err
	}
	for _, l := range luns {
		if err := p.checkExists(ctx, u, l); err != nil {
			return err
		}
	}
	if err := createPool(ctx, m, n.Name, copies, n.Encryption); err != nil {
		return err
	}
	for i, l := range luns {
		if err := p.add(ctx, u, m, n.Name, l, v1.AddLUN{Erase: n.Erase, Size: n.Size}); err != nil {
			return abandon(context.WithoutCancel(ctx), m, n.Name, n.LUNs[:i], err)
		}
	}
	return nil
}

// checkExists finds a mistyped disk or SAN before any LUN of a new pool is written. Adding the LUN makes all other checks,
// and reports a node that does not answer.
func (p *Manager) checkExists(ctx context.Context, u users.User, l *catalog.LUN) error {
	if l.Node == "" || l.Node == p.Cluster.Self {
		_, err := p.Cluster.Member.NewLUN(l.Name, false)
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	disks, err := p.Cluster.Peers.API(u, l.Node).Node().Disks(ctx)
	if err != nil {
		return nil
	}
	var names []string
	for _, d := range disks {
		if d.Name == l.Name || slices.ContainsFunc(d.Stable, func(s string) bool { return strings.EqualFold(s, l.Name) }) {
			return nil
		}
		names = append(names, d.Name)
	}
	return errcode.NotFound.Errorf("%s: no such device: %s; there are %s", l, l.Name, strings.Join(names, ", "))
}

// abandon deletes a pool whose creation has failed after some LUNs were formatted.
func abandon(ctx context.Context, m *clusterpool.Manager, name string, formatted []string, cause error) error {
	e := fault.Describe("", cause)
	if err := m.DeletePool(ctx, name); err != nil {
		e.Found += fmt.Sprintf("; the pool %s stays without it: %s", name, fault.Summary(err))
	} else if len(formatted) > 0 {
		e.Found += "; the pool was not made, but another attempt has to erase " + strings.Join(formatted, ", ")
	}
	return e
}

// checkName refuses the name of a pool in the ringo.yaml of a member that answers.
func (p *Manager) checkName(ctx context.Context, u users.User, name string) error {
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	nodes := p.nodes()
	taken := make([]error, len(nodes))
	var all panics.Group
	for i, n := range nodes {
		all.Go(func() {
			var pools []v1.Pool
			if n.Self {
				pools = p.Volumes.Pools()
			} else {
				pools, _ = p.Cluster.Peers.API(u, n.Name).Volumes().Pools(ctx) // one that is down reports the clash later, as a problem
			}
			if slices.ContainsFunc(pools, func(x v1.Pool) bool { return x.Name == name && !x.Cluster }) {
				taken[i] = errcode.Conflict.New("name: the ringo.yaml of node "+n.Name+" has a pool "+name, "choose another name")
			}
		})
	}
	all.Wait()
	return cmp.Or(taken...)
}

// parseLUNs fills in Name and Node of each LUN.
func (p *Manager) parseLUNs(names []string) (all []*catalog.LUN, err error) {
	for i, name := range names {
		l := &catalog.LUN{Name: name}
		node, disk, own := strings.Cut(name, ":")
		switch {
		case slices.Contains(names[:i], name):
			return nil, errcode.Invalid.New("lun: "+name+" is named twice", "")
		case own && (disk == "" || strings.Contains(disk, "/")), !own && !strings.Contains(name, "/"):
			return nil, errcode.Invalid.New(fmt.Sprintf("lun: %q is neither SAN/NUMBER nor NODE:DISK", name), "")
		case own:
			nodes := p.nodes()
			n := slices.IndexFunc(nodes, func(n volume.Node) bool { return strings.EqualFold(n.Name, node) })
			if n < 0 {
				return nil, errcode.NotFound.Suggest(fmt.Sprintf("lun: %s: the cluster has no node %q", name, node), remedy.ListNodes)
			}
			l.Node, l.Name = nodes[n].Name, disk
		}
		all = append(all, l)
	}
	return all, nil
}

// Add adds a LUN to a pool.
func (p *Manager) Add(ctx context.Context, u users.User, pool string, a v1.AddLUN) error {
	if a.LUN = p.withNumbers(a.LUN)[0]; a.Size != 0 && !p.onShare(a.LUN) {
		return errSize()
	}
	if local := p.Node.Pools.Local(pool); local != nil {
		return p.addLocal(ctx, local, a)
	}
	if a.Copies != 0 {
		return fault.FieldWithRemedy("copies", remedy.ChangeVolumeCopies, "only a local pool can change its number of copies")
	}
	m, err := p.manager()
	if !a.Adopt {
		m, err = p.existing(pool)
	}
	if err != nil {
		return err
	}
	luns, err := p.parseLUNs([]string{a.LUN})
	if err != nil {
		return err
	}
	return p.add(ctx, u, m, pool, luns[0], a)
}

// add adds or adopts a LUN with the options of a, and returns when this node's catalog has it.
func (p *Manager) add(ctx context.Context, u users.User, m *clusterpool.Manager, pool string, l *catalog.LUN, a v1.AddLUN) error {
	a.LUN = l.String()
	if l.Node != "" && l.Node != p.Cluster.Self {
		a.Size = 0
		if err := p.Cluster.Peers.API(u, l.Node).Pools().Add(ctx, pool, a); err != nil {
			if v1.CodeOf(err) == "" { // that node has not answered
				err = errcode.PeerFailed.Wrap(err, "look at that node, or at the network between the nodes")
			}
			return errcode.About(a.LUN, err)
		}
		_ = p.Cluster.Member.CatchUp(ctx) // the LUN has been added even if this fails
		return nil
	}
	n, err := p.Cluster.Member.NewLUN(l.Name, a.Erase)
	n.RecoveryKey = a.RecoveryKey
	switch {
	case err != nil:
		return err
	case a.Adopt:
		return m.AdoptLUN(ctx, pool, n)
	case p.onShare(n.Name):
		return p.addOnShare(ctx, m, pool, n, a.Size)
	}
	return m.AddLUN(ctx, pool, n)
}

func hasLUN(m *clusterpool.Manager, pool string, l *catalog.LUN) bool {
	return slices.ContainsFunc(m.State().LUNsOf(pool), func(o *catalog.LUN) bool { return o.String() == l.String() && o.Adder == "" })
}

// Remove takes a LUN out of a pool.
func (p *Manager) Remove(ctx context.Context, pool, lun string) error {
	m, err := p.existing(pool)
	if err != nil {
		return err
	}
	return m.RemoveLUN(ctx, pool, lun)
}

// Delete deletes a pool that has no volumes, with its trash.
func (p *Manager) Delete(ctx context.Context, u users.User, pool string) error {
	m, err := p.existing(pool)
	if err == nil {
		err = p.checkKeyUnused(ctx, u, m, pool)
	}
	if err != nil {
		return err
	}
	if p.Node.Pools.Local(pool) != nil {
		return p.deleteLocal(ctx, m, pool)
	}
	return m.DeletePool(ctx, pool)
}

// Get describes a pool, with each node's own account of its routes. The catalog has only the last route
// that a node took, and does not say that it has failed since.
func (p *Manager) Get(ctx context.Context, u users.User, name string) (v1.PoolDetails, error) {
	d, err := p.Volumes.Pool(name)
	if err != nil || len(d.LUNs) == 0 || !d.Cluster {
		return d, err
	}
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	var all panics.Group
	for i, r := range slices.Clone(d.LUNs[0].Routes) { // all LUNs list the same nodes
		if r.Node == p.Cluster.Self || r.Outdated {
			continue
		}
		all.Go(func() {
			own, err := p.Cluster.Peers.API(u, r.Node).OwnLUNs(ctx, name)
			for _, l := range d.LUNs {
				if now, ok := routeOf(own, l.Name, r.Node); ok {
					l.Routes[i] = now
				} else if err != nil {
					l.Routes[i].Outdated = true
				}
			}
		})
	}
	all.Wait()
	return d, nil
}

func routeOf(luns []v1.PoolLUN, lun, node string) (v1.Route, bool) {
	for _, l := range luns {
		if i := slices.IndexFunc(l.Routes, func(r v1.Route) bool { return r.Node == node }); l.Name == lun && i >= 0 {
			return l.Routes[i], true
		}
	}
	return v1.Route{}, false
}
