package clusterpool

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/clusterpool/route"
	"ringo/storage/clusterpool/slab"
)

// candidate is a LUN that is open to be added to a pool.
type candidate struct {
	catalog.LUN
	manager  *Manager
	registry block.Registry
	free     func() error
	header   *slab.Header // nil if it has none
}

func (m *Manager) openCandidate(ctx context.Context, pool string, n NewLUN) (*candidate, error) {
	c := &candidate{manager: m, Pool: pool, Name: n.Name, Site: n.Site}
	if n.Local {
		c.Node = m.env.Node
	}
	for _, l := range m.State().LUNs {
		if !n.Local && l.String() == c.String() {
			return nil, errcode.About(l.String(), fmt.Errorf("%w, in pool %s", catalog.ErrExists, l.Pool))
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
		return nil, errors.Join(errcode.About(c.String(), err), c.free())
	}
	return c, nil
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
func (c *candidate) add(ctx context.Context, h *slab.Header, copies int, prepare func() error) error {
	m, info := c.manager, c.registry.Info()
	c.ID = h.LUN
	h.Cluster = m.env.Cluster
	h.WWN = c.WWN
	h.PoolName = c.Pool
	slabs := h.Slab.Count(info.Size)
	if slabs < minSlabs {
		return errors.Join(fmt.Errorf("%w: %s has %d MiB, and needs at least %d in this pool", catalog.ErrInvalid, c, info.Size>>20, h.Slab.Offset(minSlabs)>>20), c.free())
	}
	if err := m.propose(ctx, &catalog.Change{AddLUN: &catalog.AddLUN{LUN: c.LUN, Slab: uint64(h.Slab), Sector: info.Sector}}); err != nil {
		return errors.Join(err, c.free())
	}
	stop := context.AfterFunc(ctx, c.registry.Disconnect)
	err := prepare()
	stop()
	if err != nil {
		err = errcode.About(c.String(), err)
	}
	if err = errors.Join(err, c.free()); err == nil {
		err = m.propose(ctx, &catalog.Change{SizeLUN: &catalog.SizeLUN{LUN: c.ID, Slabs: slabs, Copies: copies}})
	}
	if err != nil {
		return errors.Join(err, m.propose(m.life, &catalog.Change{RemoveLUN: c.ID}))
	}
	m.env.Infof("pool %s: has %s now, with %d slabs of %d MiB", c.Pool, c, slabs, h.Slab>>20)
	return nil
}

// key is a reservation key of the node that adds a LUN.
func (c *candidate) key(n uint32) uint64 { return route.Key(c.manager.env.Cluster, 0, n) }

// write runs f, which writes to the registered candidate. If the target refuses a key that it still
// lists, as LIO may after the probe, it registers again and repeats f once.
func (c *candidate) write(ctx context.Context, f func(block.Disk) error) error {
	refusal := f(c.registry)
	if !errors.Is(refusal, block.ErrFenced) {
		return refusal
	}
	if now, err := c.registry.Fences(ctx); err != nil || !slices.Contains(now.Keys, c.key(1)) {
		return errors.Join(refusal, err)
	}
	if err := c.registry.Register(ctx, c.key(1)); err != nil {
		return err
	}
	return f(c.registry)
}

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
		return errcode.WithRemedy(fmt.Errorf("%w: another cluster or VM has keys on it", catalog.ErrInUse), remedy.ReleaseForeignLUN.For(c.Name))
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
