package pool

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// metadata is the state of a pool in memory, with the changes that the journal lacks.
type metadata struct {
	*device
	changed atomic.Bool // there is something for a commit to do
	// merged is the number of the commit that has the last merge. Any volume may have written in place
	// to the granules that a merge has filled.
	merged atomic.Uint64

	mu           sync.Mutex // protects the fields below; never held during I/O
	state        *state
	pending      *pendingChanges
	pendingFree  pendingFree // free once the pending changes are in the journal
	commitNumber uint64      // of the next one
	largest      bool        // a volume may have maxExtents
	admitted     int         // runs for which an operation on an elastic pool has made room
	evictions    int         // from the trash, so far
}

// locked calls f with metadata.mu held. If f panics, the state is undefined and is never written.
func (m *metadata) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	done := false
	defer func() { m.state.inconsistent = m.state.inconsistent || !done }()
	f()
	done = true
	m.state.updateCharge()
}

// record calls f to change the state and add its journal records. From then on a flush of v, which
// may be nil, needs a commit.
func (m *metadata) record(v *volume, f func(pending *pendingChanges)) {
	m.locked(func() {
		// Set before the change is visible, so that any later flush commits it.
		m.changed.Store(true)
		if v != nil {
			v.changed.Store(m.commitNumber)
		}
		f(m.pending)
	})
}

// recordVolume adds a journal record with a volume's name, size and flags. The caller holds metadata.mu.
func (m *metadata) recordVolume(v *volume) {
	v.changed.Store(m.commitNumber)
	m.largest = m.largest || m.state.isLargest(v)
	m.pending.volume(v)
	m.admitted = 0
}

// mapRun maps one run and records it. The caller holds metadata.mu.
func (m *metadata) mapRun(v *volume, first, extent, count uint32, gone *pendingFree) {
	before := v.used
	m.state.endAllocation(extent, count)
	m.state.assign(v, first, extent, count, gone)
	if v.used-before < int(count) {
		m.pending.unmapped(v.id, first, count)
	}
	m.pending.mapped(recordMap, v.id, first, extent, count)
}

// freeExtents frees extents that were allocated and never mapped.
func (m *metadata) freeExtents(list []uint32) {
	m.locked(func() {
		for _, e := range list {
			m.state.endAllocation(e, 1)
			m.state.release(e)
		}
	})
}

// remove deletes a volume. The caller holds metadata.mu or has exclusive use of the pool.
func (m *metadata) remove(v *volume) {
	m.pending.deleted(v.id)
	m.state.leave(v)
	m.state.forget(v, &m.pendingFree)
}

// findUnused finds a volume that is not in use.
func (m *metadata) findUnused(what, name string) (*volume, error) {
	v := m.state.byName(name)
	switch {
	case v == nil:
		return nil, fmt.Errorf("%s volume %q: %w", what, name, ErrAbsent)
	case v.disk != nil:
		return nil, fmt.Errorf("%s volume %q: %w", what, name, ErrInUse)
	}
	return v, nil
}

// checkNameFree checks that a name is valid and not taken.
func (m *metadata) checkNameFree(name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state.byName(name) != nil || m.state.inTrash(name) != nil {
		return fmt.Errorf("%q: %w", name, ErrExists)
	}
	return nil
}

// openDisks returns the disks of the volumes that are in use.
func (m *metadata) openDisks() (disks []*Disk) {
	m.locked(func() {
		for _, v := range m.state.volumes {
			if v.disk != nil {
				disks = append(disks, v.disk)
			}
		}
	})
	return disks
}
