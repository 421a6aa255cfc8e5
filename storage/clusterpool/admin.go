package clusterpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/clusterpool/route"
	"ringo/storage/clusterpool/slab"
)

// minSlabs is the least that a LUN must have.
const minSlabs = 8

// ErrForeign says that a LUN holds something that adding it to a pool would destroy.
var ErrForeign = errors.New("it is not empty")

var poolNames = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

func checkPoolName(name string) error {
	if !poolNames.MatchString(name) {
		return fmt.Errorf("%w: name: %q cannot name a pool: take at most 63 letters, digits, dots, dashes and underscores", catalog.ErrInvalid, name)
	}
	return nil
}

// CreatePool makes a pool without LUNs, whose volumes get so many copies unless they ask for others.
func (m *Manager) CreatePool(ctx context.Context, name string, copies int) error {
	if err := checkPoolName(name); err != nil {
		return err
	}
	return m.propose(ctx, &catalog.Change{CreatePool: &catalog.Pool{ID: newID(), Name: name, Copies: copies}})
}

// DeletePool forgets a pool without volumes, and its trash. Its LUNs keep their headers and their
// reservations.
func (m *Manager) DeletePool(ctx context.Context, name string) error {
	p := m.State().Pools[name]
	if p == nil {
		return fmt.Errorf("pool %s: %w", name, catalog.ErrNotFound)
	}
	return m.propose(ctx, &catalog.Change{DeletePool: p})
}

// RemoveLUN takes a LUN out of its pool, by its name there. Volumes lose the copies that they have on it.
// A disk may have got the name of one that it replaces: then the one without a route is meant.
func (m *Manager) RemoveLUN(ctx context.Context, pool, name string) error {
	named := slices.DeleteFunc(m.State().LUNsOf(pool), func(l *catalog.LUN) bool { return l.String() != name })
	if len(named) == 0 {
		return fmt.Errorf("%s: %w, in pool %s", name, catalog.ErrNotFound, pool)
	}
	dead := slices.IndexFunc(named, func(l *catalog.LUN) bool { return !m.Route(l.ID).Ready })
	l := named[max(dead, 0)]
	if err := m.checkOtherCopies(ctx, l); err != nil {
		return err
	}
	return m.propose(ctx, &catalog.Change{RemoveLUN: l.ID})
}

// checkOtherCopies fails unless each volume with a current leg on a LUN has another that can be read now.
// The catalog only counts them, and an idle volume keeps its current leg on an array that is dead.
func (m *Manager) checkOtherCopies(ctx context.Context, l *catalog.LUN) error {
	s := m.State()
	on := func(g catalog.Leg) bool { return g.State == catalog.Current && slices.Contains(g.LUNs(), l.ID) }
	for _, v := range s.VolumesOf(l.Pool) {
		needed := v.Listed() || len(s.ClonesOf(v.ID)) > 0
		if !needed || v.Count(catalog.Current) == 1 || !slices.ContainsFunc(v.Legs, on) {
			continue
		}
		if !slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return !on(g) && m.Available(&g) && m.answers(ctx, s, v, &g) }) {
			return fmt.Errorf("%s: %w: it has a current copy of volume %s, and no other copy of that can be read now", l, catalog.ErrInUse, v.Name)
		}
	}
	return nil
}

// answers reports whether the header of a leg and the beginning of each of its runs can be read.
func (m *Manager) answers(ctx context.Context, s *catalog.State, v *catalog.Volume, g *catalog.Leg) bool {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	set := m.newLegSet(s, v)
	defer set.close()
	defer context.AfterFunc(ctx, set.close)()
	l := set.add(s, g).slabs
	_, err := l.ReadHeader()
	position := uint64(0)
	for i := 0; i < len(g.Runs) && err == nil; i++ {
		err = block.ReadAt(l.From(0), make([]byte, set.pool.Sector), position*set.pool.Slab)
		position += uint64(g.Runs[i].Count)
	}
	return err == nil
}

// NewLUN names a LUN of a SAN, or a disk of this node.
type NewLUN struct {
	Name  string // SAN/NUMBER, or that of the disk
	Local bool   // it is a disk
	Site  string
	Erase bool // it may hold data, which is lost
}

// candidate is a LUN that is open to be added to a pool.
type candidate struct {
	catalog.LUN
	manager  *Manager
	registry block.Registry
	free     func() error
	header   *slab.Header // nil if it has none
}

func (m *Manager) openCandidate(ctx context.Context, pool string, n NewLUN) (*candidate, error) {
	c := &candidate{manager: m, LUN: catalog.LUN{Pool: pool, Name: n.Name, Site: n.Site}}
	if n.Local {
		c.Node = m.env.Node
	}
	for _, l := range m.State().LUNs {
		if !n.Local && l.String() == c.String() {
			return nil, fmt.Errorf("%s: %w, in pool %s", l, catalog.ErrExists, l.Pool)
		}
	}
	m.routes.AwaitRemoved(ctx)
	var err error
	if c.registry, c.free, err = m.env.Open(ctx, &c.LUN, 0); err != nil {
		return nil, err
	}
	info := c.registry.Info()
	c.WWN = info.WWN
	switch c.header, err = slab.ReadHeader(c.registry); {
	case info.ReadOnly:
		err = fmt.Errorf("%w: it is read-only", catalog.ErrInvalid)
	case !n.Local && info.WWN == "":
		err = fmt.Errorf("%w: the target gives it no unique name, by which a clone of it could be told from it", catalog.ErrInvalid)
	case errors.Is(err, slab.ErrNone), n.Erase && (errors.Is(err, slab.ErrDamaged) || errors.Is(err, slab.ErrNewer)):
		err = nil
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", c, err), c.free())
	}
	return c, nil
}

// AddLUN gives a pool another LUN, or a disk of this node. A LUN must pass the fencing probe.
func (m *Manager) AddLUN(ctx context.Context, pool string, n NewLUN) error {
	p := m.State().Pools[pool]
	if p == nil {
		return fmt.Errorf("pool %s: %w", pool, catalog.ErrNotFound)
	}
	c, err := m.openCandidate(ctx, pool, n)
	if err != nil {
		return err
	}
	if !n.Erase || c.header != nil {
		if err := c.checkEmpty(); err != nil && !(n.Erase && errors.Is(err, ErrForeign)) {
			return errors.Join(fmt.Errorf("%s: %w", c, err), c.free())
		}
	}
	h := &slab.Header{LUN: newID(), Pool: p.ID, Copies: p.Copies, Era: p.Era, Slab: cmp.Or(slab.Size(p.Slab), slab.SizeFor(c.registry.Info().Size))}
	return c.add(ctx, h, func() error {
		// Keys that this cluster has left on it, in a pool of the past, are no obstacle.
		if err := c.evict(ctx, func(key uint64) bool { return key>>48 == c.key(0)>>48 }); err != nil {
			return err
		}
		if err := c.probe(ctx); err != nil {
			return err
		}
		return errors.Join(slab.Erase(c.registry), h.Write(c.registry))
	})
}

// checkEmpty says what a LUN holds.
func (c *candidate) checkEmpty() error {
	h := c.header
	if h == nil {
		return c.manager.env.CheckEmpty(c.registry)
	}
	switch original := c.manager.State().LUNs[h.LUN]; {
	case original != nil && original.WWN == c.WWN && c.WWN != "":
		return fmt.Errorf("%w, as %s of pool %s", catalog.ErrExists, original, original.Pool)
	case original != nil:
		return fmt.Errorf("%w: it is a clone of %s, which is in pool %s; erase it to use its space", ErrForeign, original, original.Pool)
	case h.Cluster == c.manager.env.Cluster:
		return fmt.Errorf("%w: it was in pool %q of this cluster; erase it to use it again", ErrForeign, h.PoolName)
	}
	return fmt.Errorf("%w: it belongs to pool %q of another cluster; if that cluster is gone, adopt the pool to keep its volumes, or erase the LUN", ErrForeign, h.PoolName)
}

// add claims the LUN in the catalog, has prepare write its header, and lets the nodes use it.
func (c *candidate) add(ctx context.Context, h *slab.Header, prepare func() error) error {
	m, info := c.manager, c.registry.Info()
	c.ID, h.Cluster, h.WWN, h.PoolName = h.LUN, m.env.Cluster, c.WWN, c.Pool
	slabs := h.Slab.Count(info.Size)
	if slabs < minSlabs {
		return errors.Join(fmt.Errorf("%w: %s has %d MiB, and needs at least %d in this pool", catalog.ErrInvalid, c, info.Size>>20, h.Slab.Offset(minSlabs)>>20), c.free())
	}
	if err := m.propose(ctx, &catalog.Change{AddLUN: &catalog.AddLUN{LUN: c.LUN, Slab: uint64(h.Slab), Sector: info.Sector}}); err != nil {
		return errors.Join(err, c.free())
	}
	stop := context.AfterFunc(ctx, c.registry.Disconnect)
	err := prepare()
	if stop(); err != nil {
		err = fmt.Errorf("%s: %w", c, err)
	}
	if err = errors.Join(err, c.free()); err == nil {
		err = m.propose(ctx, &catalog.Change{SizeLUN: &catalog.SizeLUN{LUN: c.ID, Slabs: slabs}})
	}
	if err != nil {
		return errors.Join(err, m.propose(m.life, &catalog.Change{RemoveLUN: c.ID}))
	}
	m.env.Infof("pool %s: has %s now, with %d slabs of %d MiB", c.Pool, c, slabs, h.Slab>>20)
	return nil
}

// key is a reservation key of the node that adds a LUN.
func (c *candidate) key(n uint32) uint64 { return route.Key(c.manager.env.Cluster, 0, n) }

// evict preempts the keys on a LUN, if they are all of a kind.
func (c *candidate) evict(ctx context.Context, which func(key uint64) bool) error {
	f, err := c.registry.Fences(ctx)
	keys := slices.DeleteFunc(f.Keys, func(key uint64) bool { return key == c.key(1) })
	switch {
	case errors.Is(err, block.ErrUnsupported):
		return fenceprobe.ErrNoReservations
	case err != nil:
		return err
	case slices.ContainsFunc(keys, func(key uint64) bool { return !which(key) }):
		return fmt.Errorf("%w: another cluster or VM has keys on it; if that is gone: ringoctl disk release %s", catalog.ErrInUse, c.Name)
	case len(keys) == 0:
		return nil
	}
	if err := c.registry.Register(ctx, c.key(1)); err != nil {
		return err
	}
	return c.registry.Evict(ctx, keys...)
}

// probe proves that the target of a LUN fences. It leaves the candidate registered.
func (c *candidate) probe(ctx context.Context) error {
	if c.Node != "" {
		return nil
	}
	second, free, err := c.manager.env.Open(ctx, &c.LUN, 1)
	if err != nil {
		return err
	}
	if err := fenceprobe.Run(ctx, c.registry, second, c.key(1), c.key(2), slab.Scratch); err != nil {
		return errors.Join(fmt.Errorf("%w: it fails the fencing probe: %w", catalog.ErrInvalid, err), free())
	}
	return free()
}

// routeWait is how long an operation waits for the routes to a pool that has just got a LUN.
const routeWait = 3 * time.Second

// awaitRoutes waits a moment until each LUN of the pool is reachable or has failed.
func (p *Pool) awaitRoutes() {
	m := p.manager
	ctx, cancel := context.WithTimeout(m.life, routeWait)
	defer cancel()
	_ = m.await(ctx, func(s *catalog.State) (bool, error) { // those that are not are avoided
		return !slices.ContainsFunc(s.LUNsOf(p.name), func(l *catalog.LUN) bool {
			r := m.Route(l.ID)
			return l.Adder == "" && !r.Ready && (!r.Failed || r.Size == 0 && time.Since(r.Since) < routeWait)
		}), nil
	})
}

// MayHave reports whether a disk with a header is in a pool of this cluster, or this node cannot tell
// since it has not heard from the cluster yet.
func (m *Manager) MayHave(h *slab.Header) bool {
	s := m.State()
	return h.Cluster == m.env.Cluster && (s.Clock == 0 || s.LUNs[h.LUN] != nil)
}
