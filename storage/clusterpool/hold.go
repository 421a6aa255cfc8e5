package clusterpool

import (
	"context"
	"errors"
	"fmt"

	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// hold makes this node the owner of a volume, and opens it. If the volume is open already, a task shares it. In a local
// pool, a VM may also share a volume that a task holds. The caller calls release.
func (m *Manager) hold(id catalog.ID, holder catalog.Holder, definition Definition) (*owned, error) {
	if err := m.checkUnlocked(id); err != nil {
		return nil, err
	}
	defer m.lock(id)()
	if o := m.lookup(id); o != nil {
		s := m.State()
		if v := s.Volumes[id]; holder.Kind != catalog.Task && (v == nil || !holder.Is(v.Holder) && !(s.IsLocal() && v.Holder == task)) {
			return nil, inUse(v)
		}
		o.users++
		return o, nil
	}
	m.stopRepair(id)
	ctx, cancel := context.WithTimeout(m.life, m.openTimeout())
	defer cancel()
	s, v, err := m.acquire(ctx, id, holder)
	if err != nil {
		return nil, err
	}
	o := m.newOwned(m.newLegSet(s, v), holder)
	if err := o.open(ctx, v, definition); err != nil {
		if ctx.Err() != nil && !errors.Is(err, ErrUnavailable) {
			err = fmt.Errorf("%w: %s", ErrUnavailable, o.legs.whyUnusable())
		}
		o.close()
		return nil, fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	m.publish(o)
	return o, nil
}

// lookup returns a volume that this node has open and still owns.
func (m *Manager) lookup(id catalog.ID) *owned {
	m.mu.Lock()
	o := m.owned[id]
	m.mu.Unlock()
	if o == nil {
		return nil
	}
	if _, _, err := o.legs.owner(); err != nil {
		return nil
	}
	return o
}

// publish lets tasks share a volume, and begins its upkeep. The caller holds its lock.
func (m *Manager) publish(o *owned) {
	m.mu.Lock()
	m.owned[o.legs.id] = o
	m.mu.Unlock()
	o.maintain()
}

// acquire makes this node the owner of a volume that it does not have open. A failover has done that
// already. The caller holds the volume's lock.
func (m *Manager) acquire(ctx context.Context, id catalog.ID, holder catalog.Holder) (*catalog.State, *catalog.Volume, error) {
	for {
		s := m.State()
		v := s.Volumes[id]
		mine := v != nil && v.Owner == m.env.Node
		var err error
		switch {
		case v == nil:
			return nil, nil, pool.ErrAbsent
		case mine && v.Holder.Is(holder) && !m.isSpent(v):
			return s, v, nil
		case mine && v.Holder.Kind == catalog.HAVM && !m.isSpent(v):
			return nil, nil, inUse(v)
		case mine && v.Holder.Kind != catalog.Repair:
			err = m.abandon(ctx, v)
		default:
			inTrash := v.Trashed != 0 && holder == task && m.isFinal()
			err = m.propose(ctx, &catalog.Change{Acquire: &catalog.Acquire{Volume: id, Epoch: v.Epoch, Holder: holder, InTrash: inTrash}})
		}
		// The catalog has changed meanwhile, or it is the HA VM that this node does not have.
		if err != nil && (!errors.Is(err, catalog.ErrStale) || m.State().Volumes[id] == v) {
			return nil, nil, translate(err)
		}
	}
}

// abandon gives up a volume that the catalog has for this node, and that is not open.
func (m *Manager) abandon(ctx context.Context, v *catalog.Volume) error {
	m.setSpent(v.ID, v.Epoch)
	return m.propose(ctx, &catalog.Change{Update: &catalog.Update{Volume: v.ID, Epoch: v.Epoch, Serial: m.serial.Add(1), Release: catalog.Undrained}})
}

func (m *Manager) setSpent(id catalog.ID, epoch uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.spent[id] = max(m.spent[id], epoch)
}

func (m *Manager) isSpent(v *catalog.Volume) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.spent[v.ID] == v.Epoch
}

// release ends one user's hold. The last one closes the volume.
func (o *owned) release() {
	m := o.manager
	defer m.lock(o.legs.id)()
	o.users--
	if o.users > 0 {
		return
	}
	m.mu.Lock()
	if m.owned[o.legs.id] == o {
		delete(m.owned, o.legs.id)
	}
	m.mu.Unlock()
	o.close()
}
