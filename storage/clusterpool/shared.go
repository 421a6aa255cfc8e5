package clusterpool

import (
	"context"
	"errors"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// shared is a volume that this node has open for reading. It has no writer on any node meanwhile.
type shared struct {
	manager *Manager
	legs    *legSet
	content *content
	users   int // the volume's lock protects it
}

// openShared opens a volume, or one of its snapshots, for reading.
func (m *Manager) openShared(id catalog.ID, snapshot string) (*block.Handle, error) {
	r, err := m.share(id)
	if err != nil {
		return nil, err
	}
	h, err := r.content.open(snapshot, reading, r.release)
	if err != nil {
		r.release()
	}
	return h, err
}

func (m *Manager) share(id catalog.ID) (*shared, error) {
	defer m.lock(id)()
	m.mu.Lock()
	r := m.shared[id]
	m.mu.Unlock()
	if r != nil {
		r.users++
		return r, nil
	}
	ctx, cancel := context.WithTimeout(m.life, openTimeout)
	defer cancel()
	if err := m.propose(ctx, &catalog.Change{Share: &catalog.Share{Volume: id, Token: m.serial.Add(1)}}); err != nil {
		return nil, translate(err)
	}
	s := m.State()
	v := s.Volumes[id]
	if v == nil {
		return nil, pool.ErrAbsent
	}
	r = &shared{manager: m, legs: m.newLegSet(s, v), users: 1}
	if err := r.open(ctx, v); err != nil {
		r.close()
		return nil, fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shared[id] = r
	return r, nil
}

func (r *shared) open(ctx context.Context, v *catalog.Volume) (err error) {
	m := r.manager
	if v.Unequal {
		m.chores.Notify()
	}
	err = m.await(ctx, func(s *catalog.State) (bool, error) {
		now := s.Volumes[v.ID]
		return now != nil && !now.Unequal && r.legs.followAsReader(), nil
	})
	if err != nil {
		return fmt.Errorf("%w: %s", err, r.legs.whyUnusable())
	}
	go r.legs.keepFollowing(r.legs.life)
	if r.content, err = m.newContent(v); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, r.legs.closeIfUnreachable)()
	r.content.pool, err = pool.OpenElastic(r.legs.mirror, pool.Elastic{Account: m.env.Account, Base: r.content.baseDisk(), ReadOnly: true})
	if err != nil && ctx.Err() != nil {
		return errors.Join(ErrUnavailable, err)
	}
	return err
}

// keepFollowing calls followAsReader after each change of the catalog, until ctx ends.
func (s *legSet) keepFollowing(ctx context.Context) {
	for {
		_, newer := s.manager.env.Log.State()
		s.followAsReader()
		select {
		case <-newer:
		case <-ctx.Done():
			return
		}
	}
}

func (r *shared) release() {
	m := r.manager
	defer m.lock(r.legs.id)()
	if r.users--; r.users > 0 {
		return
	}
	m.mu.Lock()
	delete(m.shared, r.legs.id)
	m.mu.Unlock()
	r.close()
}

func (r *shared) close() {
	r.legs.close()
	r.content.close()
	r.manager.unshare(r.legs.id)
}

// unshare takes this node off the readers of a volume. If the cluster does not answer, the
// housekeeping tries again. The caller holds the volume's lock.
func (m *Manager) unshare(id catalog.ID) {
	_ = m.propose(m.life, &catalog.Change{Share: &catalog.Share{Volume: id, Token: m.serial.Add(1), End: true}})
}
