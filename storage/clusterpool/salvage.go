package clusterpool

import (
	"context"
	"fmt"
	"slices"

	"ringo/storage/block"
	"ringo/storage/catalog"
)

// Salvage copies a stale leg of a volume into a new one, for the day on which its current legs are lost
// for good. The copy is the volume as it was when that leg was dropped, as after a power cut.
func (p *Pool) Salvage(from, to string, progress func(uint64) error) error {
	v, err := p.findVolume(from)
	if err != nil {
		return err
	}
	return p.manager.readStale(v, func(source block.Disk, valid func() error) error {
		return p.copyDisk(source, to, v.Copies, progress, valid)
	})
}

// SalvageUnverified copies one current leg of an unused volume to a new volume. Blocks that do not match their
// checksums are copied as they are.
func (p *Pool) SalvageUnverified(from, to string, progress func(uint64) error) error {
	v, snapshot, err := p.Find(from)
	if err != nil {
		return err
	}
	r, err := p.manager.share(v.ID, true)
	if err != nil {
		return err
	}
	defer r.release()
	l := r.legs.find((*leg).ready)
	if l == nil {
		return fmt.Errorf("volume %s: %w: no current copy is reachable", v.FullName(), ErrUnavailable)
	}
	c, err := p.manager.openLegAlone(v, l)
	if err != nil {
		return fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	defer c.close()
	source, err := c.open(snapshot, reading, func() {})
	if err != nil {
		return err
	}
	defer source.Close()
	return p.copyDisk(source, to, v.Copies, progress, r.confirm)
}

// readStale lets use read the newest stale leg of a volume. What it has read counts if valid then succeeds.
func (m *Manager) readStale(v *catalog.Volume, use func(source block.Disk, valid func() error) error) error {
	var best *catalog.Leg
	var s *catalog.State
	ctx, cancel := context.WithTimeout(m.life, routeWait+m.timeForCommits(1))
	defer cancel()
	_ = m.await(ctx, func(now *catalog.State) (bool, error) { // each failed start of its VM fences the legs anew
		s, best = now, nil
		for _, old := range v.Legs {
			if g := s.Volumes[v.ID].Leg(old.Number); g.Salvageable() && m.reachable(g) && s.Fenced(g) && (best == nil || g.Dropped > best.Dropped) {
				best = g
			}
		}
		return best != nil && !slices.ContainsFunc(s.Volumes[v.ID].Legs, func(g catalog.Leg) bool { return g.Salvageable() && g.Dropped > best.Dropped }), nil
	})
	if best == nil && v.Damaged {
		return fmt.Errorf("%w: volume %s has no stale copy to use; --unverified takes a current one, with its damaged blocks as they are", catalog.ErrInvalid, v.FullName())
	}
	if best == nil {
		return fmt.Errorf("%w: volume %s has no stale copy that is reachable and that no resync has begun to overwrite", catalog.ErrInvalid, v.FullName())
	}
	set := m.newLegSet(s, v)
	defer set.close()
	l, err := set.openLabelled(s, *best)
	if err != nil {
		return fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	alone := mirrorOf(v, l)
	if l.mirror.Sums.Info().Size > 0 {
		alone.UseChecksums(v.Checksums.Salt, false)
		err = alone.SkipMarked()
	}
	var c *content
	if err == nil {
		c, err = m.openOn(v, l, alone)
	}
	if err != nil {
		return fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	defer c.close()
	source, err := c.open("", reading, func() {})
	if err != nil {
		return err
	}
	defer source.Close()
	return use(source, func() error {
		switch g := m.State().Volumes[v.ID].Leg(best.Number); {
		case g == nil || g.State == catalog.Removed:
			return fmt.Errorf("volume %s: its stale copy was deleted meanwhile", v.FullName())
		case !g.Salvageable() || g.Dropped != best.Dropped:
			return fmt.Errorf("volume %s: a current copy is back, and its resync has begun", v.FullName())
		}
		return nil
	})
}

// openLabelled opens a leg as far as it has its labels. Slabs that it was granted while it was stale have
// the data of their earlier users.
func (s *legSet) openLabelled(state *catalog.State, g catalog.Leg) (*leg, error) {
	l := s.add(state, &g)
	n, err := l.slabs.Labelled()
	g.Runs = g.FirstRuns(n)
	l.follow(state, &g)
	return l, err
}
