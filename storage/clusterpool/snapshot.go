package clusterpool

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// Capture is the content of volumes at one moment, in memory only. It ends with Commit or Drop.
type Capture struct{ parts []captured }

type captured struct {
	owned   *owned
	capture *pool.Capture
	name    string // in the private pool
}

// holdPair returns the volume of a pair as its owner, and the pair as the private pool names it.
func (p *Pool) holdPair(x pool.Pair) (*owned, pool.Pair, error) {
	volume, from, _ := strings.Cut(x.Volume, "@")
	snapshot, ok := strings.CutPrefix(x.Snapshot, volume+"@")
	if err := pool.CheckName(innerName(snapshot)); err != nil || !ok {
		return nil, x, errors.Join(err, fmt.Errorf("%w: %q cannot name a snapshot of volume %q", catalog.ErrInvalid, x.Snapshot, x.Volume))
	}
	v, err := p.findWritable(volume)
	if err != nil {
		return nil, x, err
	}
	o, err := p.manager.holdToWrite(v.ID)
	return o, pool.Pair{Volume: innerName(from), Snapshot: innerName(snapshot)}, err
}

// Capture is pool.Pool.Capture. It takes no time for the volumes of a VM that runs on this node.
func (p *Pool) Capture(list ...pool.Pair) (*Capture, error) {
	if err := p.makeRoomInCatalog(); err != nil {
		return nil, err
	}
	c := &Capture{}
	for _, x := range list {
		o, inner, err := p.holdPair(x)
		if err != nil {
			c.Drop()
			return nil, err
		}
		part, err := o.content.pool.Capture(inner)
		if err != nil {
			o.release()
			c.Drop()
			return nil, fmt.Errorf("volume %s: %w", o.legs.name, err)
		}
		c.parts = append(c.parts, captured{o, part, inner.Snapshot})
	}
	return c, nil
}

// Commit makes the snapshots. After an error it deletes those that it has made; if that fails too, the error is
// pool.ErrMayExist.
func (c *Capture) Commit() error {
	defer c.Drop()
	for i, x := range c.parts {
		made := i
		err := x.owned.change(catalog.Update{}, func(*pool.Pool) error {
			err := x.capture.Commit()
			if err == nil || errors.Is(err, pool.ErrMayExist) {
				made++
			}
			return err
		})
		if err == nil {
			continue
		}
		for _, x := range c.parts[:made] {
			failed := x.owned.change(catalog.Update{}, func(inner *pool.Pool) error { return inner.Delete(x.name) })
			if failed != nil && !errors.Is(err, pool.ErrMayExist) {
				err = fmt.Errorf("%w; %w: %w", err, pool.ErrMayExist, failed)
			}
		}
		return fmt.Errorf("volume %s: %w", x.owned.legs.name, err)
	}
	return nil
}

// Drop discards the capture, unless it was committed.
func (c *Capture) Drop() {
	for _, x := range c.parts {
		x.capture.Drop()
		x.owned.release()
	}
	c.parts = nil
}

// Revert gives unused volumes the content and size of their snapshots. It takes all of them before it
// changes one; a crash can still leave only some reverted.
func (p *Pool) Revert(list ...pool.Pair) error {
	volumes, pairs := make([]*owned, len(list)), make([]pool.Pair, len(list))
	for i, x := range list {
		if _, _, err := p.Find(x.Snapshot); err != nil {
			return err
		}
		var err error
		if volumes[i], pairs[i], err = p.holdPair(x); err != nil {
			return err
		}
		defer volumes[i].release()
	}
	for i, o := range volumes {
		if err := o.change(catalog.Update{}, func(inner *pool.Pool) error { return inner.Revert(pairs[i]) }); err != nil {
			return fmt.Errorf("volume %s: %w", o.legs.name, err)
		}
	}
	return nil
}

// CheckRevert says why Revert would refuse a volume once the VM with a key has released it.
func (p *Pool) CheckRevert(volume, key string) error {
	v, err := p.findWritable(volume)
	switch m := p.manager; {
	case err != nil:
		return err
	case v.User() != "" && (v.Holder.Name != key && !m.hasEndedTask(v) || v.Owner != m.env.Node):
		return inUse(v)
	case m.AvailableCopies(v) == 0:
		return fmt.Errorf("volume %s: %w: no current copy is reachable", v.FullName(), ErrUnavailable)
	}
	return nil
}

// hasEndedTask reports whether the catalog has a volume for a task although this node does not have it open:
// the cluster did not answer its release.
func (m *Manager) hasEndedTask(v *catalog.Volume) bool {
	return v.Holder.Kind == catalog.Task && m.lookup(v.ID) == nil
}

// MakesVolume reports whether a volume whose name matches is being made. Volumes does not list it yet.
func (p *Pool) MakesVolume(matches func(name string) bool) bool {
	return slices.ContainsFunc(p.manager.State().VolumesOf(p.name), func(v *catalog.Volume) bool { return v.Incomplete && !v.Deleting && matches(v.Name) })
}
