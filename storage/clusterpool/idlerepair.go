package clusterpool

import (
	"context"
	"time"

	"ringo/storage/catalog"
)

// idleRepair is this node's hold on a volume that nobody uses. Any user may take the volume from it.
type idleRepair struct {
	*owned
	// work ends when a user on this node wants the volume. owned.stop cancels it.
	work  context.Context
	ended chan struct{} // closed when the volume is given up
}

// repair takes a volume without an owner, takes all steps of repair that are possible, and then calls f if that is not
// nil. It returns catalog.ErrStale if the volume has an owner, or a user on this node has asked for it meanwhile.
func (m *Manager) repair(id catalog.ID, f func(context.Context, *owned) error) error {
	r, err := m.holdForRepair(id)
	if err != nil {
		return err
	}
	defer r.end()
	(&repairer{r.owned}).takeSteps(r.work)
	if s, v, lost := r.legs.owner(); lost == nil && (v.Unequal || m.needsRepair(s, v)) {
		err = ErrUnavailable
	} else if f != nil {
		err = f(r.work, r.owned)
	}
	if err != nil && r.work.Err() != nil {
		return catalog.ErrStale
	}
	return err
}

// equalizeIdle takes only the first step of repair, for a volume whose legs may differ. The others can take hours.
func (m *Manager) equalizeIdle(id catalog.ID) {
	r, err := m.holdForRepair(id)
	if err != nil {
		return
	}
	defer r.end()
	if _, v, err := r.legs.owner(); err == nil && v.Unequal {
		_ = (&repairer{r.owned}).step(r.work) // the housekeeping tries again
	}
}

// holdForRepair takes a volume without an owner, and opens its legs. The caller calls end.
func (m *Manager) holdForRepair(id catalog.ID) (*idleRepair, error) {
	ctx, cancel := context.WithTimeout(m.life, m.openTimeout())
	defer cancel()
	r, v, err := m.acquireForRepair(ctx, id)
	if err != nil || v.Deleting {
		return r, err
	}
	if err = r.ownLegs(ctx, v, Definition{}); err == nil {
		err = r.space.label(v.Length)
	}
	if err != nil {
		r.end()
		return nil, err
	}
	return r, nil
}

func (m *Manager) acquireForRepair(ctx context.Context, id catalog.ID) (*idleRepair, *catalog.Volume, error) {
	defer m.lock(id)()
	if v := m.State().Volumes[id]; v == nil || v.Owner != "" {
		return nil, nil, catalog.ErrStale
	}
	holder := catalog.Holder{Kind: catalog.Repair}
	s, v, err := m.acquire(ctx, id, holder)
	if err != nil {
		return nil, nil, err
	}
	r := &idleRepair{owned: m.newOwned(m.newLegSet(s, v), holder), ended: make(chan struct{})}
	r.legs.epoch.Store(v.Epoch)
	r.work, r.stop = context.WithCancel(r.legs.life)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.repairs[id] = r
	return r, v, nil
}

// end gives the volume up.
func (r *idleRepair) end() {
	r.close()
	close(r.ended)
	m := r.manager
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.repairs[r.legs.id] == r {
		delete(m.repairs, r.legs.id)
	}
}

// stopRepair lets this node's repair of a volume come to rest, if there is one. Taking the volume from it by force would
// fence this node, which interrupts its routes for all volumes on those LUNs. The caller holds the volume's lock.
func (m *Manager) stopRepair(id catalog.ID) {
	m.mu.Lock()
	r := m.repairs[id]
	m.mu.Unlock()
	if r == nil {
		return
	}
	r.stop()
	select {
	case <-r.ended:
	case <-time.After(m.openTimeout() + closeTimeout): // it may have just begun to open the volume
	}
}
