package pool

import (
	"fmt"
	"slices"
	"strings"

	"ringo/storage/block"
)

// Pair is a volume and a snapshot of it. A snapshot is a read-only volume that shares each extent
// with its origin until the origin writes there.
type Pair struct{ Volume, Snapshot string }

func (x Pair) isTracked() bool { return strings.Contains(x.Snapshot, TrackedMark) }

// Snapshot makes snapshots of volumes, all or none. The volumes may be in use, but must not be
// written until it returns.
func (p *Pool) Snapshot(list ...Pair) error {
	c, err := p.Capture(list...)
	if err != nil {
		return err
	}
	return c.Commit()
}

// Capture is the content of volumes at one moment, in memory only. It ends with Commit or Drop.
type Capture struct {
	pool    *Pool
	list    []Pair
	volumes []*volume // not in the state
}

// Capture is the part of Snapshot during which the volumes must not be written. It copies one
// pointer for each leaf of their maps, and waits neither for the journal nor for operations on
// other volumes.
func (p *Pool) Capture(list ...Pair) (*Capture, error) {
	c := &Capture{pool: p, list: list}
	for _, x := range list {
		s, err := p.capture(x.Volume, x.isTracked())
		if err != nil {
			c.Drop()
			return nil, fmt.Errorf("snapshot of volume %q: %w", x.Volume, err)
		}
		c.volumes = append(c.volumes, s)
	}
	return c, nil
}

// capture gives a copy of a volume.
func (p *Pool) capture(name string, tracked bool) (s *volume, err error) {
	var held, d *Disk
	for s == nil && err == nil { // until it has the lock of the volume's present user
		if held = d; held != nil {
			held.change.Lock()
		}
		p.meta.locked(func() {
			if v := p.meta.state.byName(name); v == nil || v.flags&flagImport != 0 {
				err = ErrAbsent
			} else if d = v.disk; d != nil && d.thick.Load() {
				err = ErrInUse
			} else if d == held {
				if s, err = p.meta.state.copyOf(v); err == nil && tracked {
					p.meta.state.track(v)
					p.meta.state.beginEpoch(v, s)
				}
			}
		})
		if held != nil {
			held.gate.Wait()
			held.change.Unlock()
		}
	}
	return s, err
}

// copyOf makes a volume without name or number that shares all leaves of another one.
func (s *state) copyOf(v *volume) (*volume, error) {
	length := len(v.leaves())
	if err := s.chargeFor(volumeBytes + tableBytes(length) + s.growth(v, length, 0)); err != nil {
		return nil, err
	}
	c := new(volume)
	s.heap += volumeBytes
	s.share(c, v)
	return c, nil
}

// Commit makes the snapshots, all or none, and stable. The volumes may be written meanwhile.
func (c *Capture) Commit() error {
	defer c.Drop()
	p := c.pool
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	runs, names := 0, map[string]bool{}
	for i, x := range c.list {
		if err := p.meta.checkNameFree(x.Snapshot); err != nil {
			return fmt.Errorf("snapshot of volume %q: %w", x.Volume, err)
		}
		if names[x.Snapshot] {
			return fmt.Errorf("snapshot: there are two volumes %q", x.Snapshot)
		}
		names[x.Snapshot] = true
		runs += c.volumes[i].packedRuns()
	}
	if err := p.CheckRoom(len(c.list)); err != nil { // before the trash is evicted in vain
		return fmt.Errorf("snapshot: %w", err)
	}
	if !p.admission.admitsSnapshots(len(c.list), runs) {
		return fragmented("snapshot")
	}
	if err := p.prepareSharing(len(c.list)); err != nil {
		return err
	}
	p.meta.record(nil, func(*pendingChanges) {
		for i, s := range c.volumes {
			p.meta.addCopy(s, c.list[i].Snapshot, flagSnapshot)
		}
	})
	c.volumes = nil
	if err := p.commits.commit(); err != nil {
		return fmt.Errorf("%w; %w", err, ErrMayExist)
	}
	return nil
}

// prepareSharing raises the format for more volumes that share extents. The caller holds Pool.admin.
func (p *Pool) prepareSharing(more int) error {
	if err := p.commits.upgrade(); err != nil {
		return err
	}
	return p.prepareFormat(more)
}

// addCopy makes a copy a volume of the pool. The caller holds Pool.admin and metadata.mu.
func (m *metadata) addCopy(s *volume, name string, flags uint8) {
	s.id, s.name, s.flags = m.state.freeID(), name, flags
	m.state.enter(s)
	m.recordVolume(s)
	m.pending.shared(s)
}

// Drop discards the capture, unless it was committed.
func (c *Capture) Drop() {
	if len(c.volumes) == 0 {
		return
	}
	c.pool.meta.record(nil, func(*pendingChanges) {
		for _, s := range c.volumes {
			c.pool.meta.state.forget(s, &c.pool.meta.pendingFree)
		}
	})
	c.volumes = nil
	if slices.ContainsFunc(c.list, Pair.isTracked) {
		c.pool.admin.Lock()
		c.pool.meta.pruneEpochs()
		c.pool.admin.Unlock()
	}
	_ = c.pool.commits.commit() // if it fails, the next one frees the space
}

// Revert gives unused volumes the content and size of their snapshots, all or none. The snapshots
// stay.
func (p *Pool) Revert(list ...Pair) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	to, from := make([]*volume, len(list)), make([]*volume, len(list))
	reverted := map[*volume]*volume{}
	growth, runs := int64(0), 0
	for i, x := range list {
		var err error
		if to[i], err = p.meta.findUnused("revert", x.Volume); err != nil {
			return err
		}
		if to[i].flags&flagSnapshot != 0 {
			return fmt.Errorf("revert volume %q: %w: it is a snapshot", x.Volume, block.ErrReadOnly)
		}
		if from[i] = p.meta.state.byName(x.Snapshot); from[i] == nil || from[i].flags&flagSnapshot == 0 {
			return fmt.Errorf("revert volume %q to %q: %w", x.Volume, x.Snapshot, ErrAbsent)
		}
		reverted[to[i]] = from[i]
		p.meta.locked(func() { runs += from[i].packedRuns() })
		growth += tableBytes(len(from[i].leaves()) - len(to[i].leaves()))
	}
	before, after := p.admission.repeats, p.admission.countRepeats(reverted, nil)
	if !p.admission.admitsRepeats(after, runs, nil) {
		return fragmented("revert")
	}
	var err error
	p.meta.record(nil, func(pending *pendingChanges) {
		if err = p.meta.state.chargeFor(growth); err != nil {
			return
		}
		p.meta.state.sharing = true
		for i, v := range to {
			pending.unmapped(v.id, 0, v.extents(p.extent))
			p.meta.state.untrack(v)
			p.meta.state.retire(v, &p.meta.pendingFree)
			p.meta.state.share(v, from[i])
			p.meta.recordVolume(v)
			pending.shared(v)
		}
	})
	if err != nil {
		p.admission.repeats = before
		return fmt.Errorf("revert: %w", err)
	}
	return p.commits.commit()
}
