package clusterpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/internal/lazyregexp"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/label"
)

// minSlabs is the least that a LUN must have.
const minSlabs = 8

// ErrForeign says that a LUN holds something that adding it to a pool would destroy.
var ErrForeign = errcode.Conflict.New("it is not empty", "")

var poolNames = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// CheckPoolName returns an error unless name is valid for a pool.
func CheckPoolName(name string) error {
	if !poolNames.MatchString(name) {
		return fmt.Errorf("%w: name: %q cannot name a pool: take at most 63 letters, digits, dots, dashes and underscores", catalog.ErrInvalid, name)
	}
	return nil
}

// CreatePool makes a pool without LUNs, whose volumes get so many copies unless they ask for others.
func (m *Manager) CreatePool(ctx context.Context, name string, copies int) error {
	if err := CheckPoolName(name); err != nil {
		return err
	}
	return m.propose(ctx, &catalog.Change{CreatePool: &catalog.Pool{ID: newID(), Name: name, Copies: copies, Integrity: m.newIntegrity()}})
}

// DeletePool forgets a pool without volumes, and its trash. Its LUNs keep their headers and their
// reservations.
func (m *Manager) DeletePool(ctx context.Context, name string) error {
	p := m.State().Pools[name]
	if p == nil {
		return fmt.Errorf("pool %s: %w", name, catalog.ErrNotFound)
	}
	if err := m.propose(ctx, &catalog.Change{DeletePool: p}); err != nil || p.Encryption == nil {
		return err
	}
	return m.keys.Sync()
}

// RemoveLUN takes a LUN out of its pool, by its name there. Volumes lose the copies that they have on it.
func (m *Manager) RemoveLUN(ctx context.Context, pool, name string) error {
	l, err := m.FindLUN(pool, name)
	if err != nil {
		return err
	}
	if err := m.checkOtherCopies(ctx, m.State(), l); err != nil {
		return err
	}
	return m.propose(ctx, &catalog.Change{RemoveLUN: l.ID})
}

// checkOtherCopies fails unless each volume with a current leg on a LUN has another that can be read now.
// The catalog only counts them, and an idle volume keeps its current leg on an array that is dead.
func (m *Manager) checkOtherCopies(ctx context.Context, s *catalog.State, l *catalog.LUN) error {
	on := func(g catalog.Leg) bool { return g.State == catalog.Current && slices.Contains(g.LUNs(), l.ID) }
	for _, v := range s.VolumesOf(l.Pool) {
		needed := v.Listed() || len(s.ClonesOf(v.ID)) > 0
		if !needed || v.Count(catalog.Current) == 1 || !slices.ContainsFunc(v.Legs, on) {
			continue
		}
		if !slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool {
			return !on(g) && m.Available(&g) && !s.OnLUN(&g, catalog.Failed) && m.answers(ctx, s, v, &g)
		}) {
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
	Name  string // SAN/NUMBER, or the disk's name
	Local bool   // it is a disk
	Site  string
	Erase bool // it may hold data, which is lost
	// Copies, unless it is 0, raises a local pool's number of copies in the change that gives it the disk. In between,
	// a volume that waits for space would grow onto the disk, and leave none for its new copy.
	Copies int
	// RecoveryKey is needed to adopt the first LUN of an encrypted pool.
	RecoveryKey string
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
			return errors.Join(errcode.About(c.String(), err), c.free())
		}
	}
	h := &slab.Header{LUN: newID(), Pool: p.ID, Copies: p.Copies, Era: p.Era, KeyID: p.KeyID(), Slab: cmp.Or(slab.Size(p.Slab), slab.SizeFor(c.registry.Info().Size))}
	return c.add(ctx, h, n.Copies, func() error {
		// Keys that this cluster has left on it, in a pool of the past, are no obstacle.
		if err := c.evict(ctx, func(key uint64) bool { return key>>48 == c.key(0)>>48 }); err != nil {
			return err
		}
		if err := c.probe(ctx); err != nil {
			return err
		}
		return c.write(ctx, func(d block.Disk) error {
			if err := label.Erase(d); err != nil {
				return err
			}
			return h.Write(d)
		})
	})
}

// routeWait is how long an operation waits for the routes to a pool that has just got a LUN.
const routeWait = 3 * time.Second

// awaitRoutes waits a moment until each LUN of the pool is reachable or has failed.
func (p *Pool) awaitRoutes() {
	m := p.manager
	ctx, cancel := context.WithTimeout(m.life, routeWait+m.timeForCommits(1))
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
