package clusterpool

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// errRevoked says that the cluster has ended a node's reading, so the volume may have changed under it.
var errRevoked = fmt.Errorf("%w: this node was cut off from its cluster while it read the volume", ErrUnavailable)

// shared is a volume that this node has open for reading. It has no writer on any node meanwhile.
type shared struct {
	manager *Manager
	legs    *legSet
	content *content
	users   int // the volume's lock protects it
	// revocable says that only tasks have used it. The cluster ends such a reader when the node's lease has
	// expired, so that a dead node keeps no writer out.
	revocable atomic.Bool
	// isPeek says that the catalog does not list the reader, so the volume may change under it; see Manager.peek.
	isPeek bool
}

// openShared opens a volume, or one of its snapshots, for reading. If that is revocable, what was read
// is valid only if closing the handle succeeds.
func (m *Manager) openShared(id catalog.ID, snapshot string, revocable bool) (*block.Handle, error) {
	r, err := m.share(id, revocable)
	if err != nil {
		return nil, err
	}
	h, err := r.content.open(snapshot, reading, func() {})
	if err != nil {
		r.release()
		return nil, err
	}
	release := r.releaseSoon
	if revocable {
		release = r.release
	}
	return block.NewHandle(h, true, func() error {
		defer release()
		return errors.Join(h.Close(), r.confirm())
	}), nil
}

func (m *Manager) share(id catalog.ID, revocable bool) (*shared, error) {
	if err := m.checkUnlocked(id); err != nil {
		return nil, err
	}
	if v := m.State().Volumes[id]; v != nil && v.Unequal && v.Owner == "" {
		m.equalizeIdle(id) // now, since it needs the lock; else open waits for another node's repair
	}
	defer m.lock(id)()
	m.mu.Lock()
	r := m.shared[id]
	m.mu.Unlock()
	before := m.State().Volumes[id]
	if r != nil && !r.listed() {
		r.legs.close()
	}
	open := r != nil && r.legs.life.Err() == nil
	if open && (revocable || !r.revocable.Load()) {
		r.users++
		return r, nil
	}
	ctx, cancel := context.WithTimeout(m.life, m.openTimeout())
	defer cancel()
	err := m.propose(ctx, &catalog.Change{Share: &catalog.Share{Volume: id, Token: catalog.ReaderToken(m.serial.Add(1), revocable)}})
	s := m.State()
	v := s.Volumes[id]
	if open && err == nil && v != nil && v.Epoch == before.Epoch && r.legs.life.Err() == nil {
		r.revocable.Store(false)
		r.users++
		return r, nil
	}
	if open { // the new token would hide that the old one was revoked
		r.legs.close()
	}
	switch {
	case err != nil:
		return nil, translate(err)
	case v == nil:
		return nil, pool.ErrAbsent
	}
	r = &shared{manager: m, legs: m.newLegSet(s, v), users: 1}
	r.revocable.Store(revocable)
	if err := r.open(ctx, v); err != nil {
		r.close()
		m.unshare(id)
		return nil, fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shared[id] = r
	return r, nil
}

// listed reports whether the catalog has this node as a reader.
func (r *shared) listed() bool {
	v := r.manager.State().Volumes[r.legs.id]
	return v != nil && v.Readers[r.manager.env.Node] != 0
}

// confirm asks the quorum whether the reader has been valid until now.
func (r *shared) confirm() error {
	if !r.revocable.Load() {
		return nil
	}
	m := r.manager
	err := m.propose(m.life, &catalog.Change{Enroll: true}) // it changes nothing, and follows all that was committed
	if err == nil && (!r.listed() || r.legs.life.Err() != nil) {
		err = errRevoked
	}
	if err != nil {
		return fmt.Errorf("volume %s: %w", r.legs.name, err)
	}
	return nil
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
	go r.follow()
	if r.isPeek { // an embedded volume has no data of the template
		v = new(*v)
		v.Base = 0
	}
	if r.content, err = m.newContent(v, r.legs.mirror, r.revocable.Load()); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, r.legs.closeIfUnreachable)()
	r.content.pool, err = pool.OpenElastic(r.content.disk, pool.Elastic{Account: m.env.Account, Base: r.content.baseDisk(), ReadOnly: true})
	if err != nil && ctx.Err() != nil {
		return errors.Join(ErrUnavailable, err)
	}
	return err
}

// follow follows the changes of the legs until the reader is closed or revoked.
func (r *shared) follow() {
	changed, stop := r.manager.watchVolume(r.legs.id)
	defer stop()
	for {
		if r.revocable.Load() && !r.listed() {
			r.legs.close()
			return
		}
		r.legs.followAsReader()
		select {
		case <-changed:
		case <-r.legs.life.Done():
			return
		}
	}
}

func (r *shared) release() {
	m, id := r.manager, r.legs.id
	defer m.lock(id)()
	r.users--
	if r.users > 0 {
		return
	}
	m.mu.Lock()
	latest := m.shared[id] == r // else it was revoked, and the volume opened anew
	if latest {
		delete(m.shared, id)
	}
	m.mu.Unlock()
	r.close()
	if latest {
		r.legs.reportDamage()
		m.unshare(id)
	}
}

func (r *shared) close() {
	r.legs.close()
	r.content.close()
}

// unshare takes this node off the readers of a volume. If the cluster does not answer, the
// housekeeping tries again. The caller holds the volume's lock.
func (m *Manager) unshare(id catalog.ID) {
	_ = m.propose(m.life, &catalog.Change{Share: &catalog.Share{Volume: id, Token: catalog.ReaderToken(m.serial.Add(1), false), End: true}})
}
