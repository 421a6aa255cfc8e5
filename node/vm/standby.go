package vm

import (
	"slices"

	"ringo/hv"
	"ringo/node/store"
	"ringo/storage/clusterpool"
)

// ReceiveStandby creates the secondary of a fault-tolerant VM. It has its memory, but is not among the
// node's VMs before Promote. Like any incoming VM it has no link, and writes neither disks nor NVRAM.
func (h *HA) ReceiveStandby(key, name string, definition []byte, t *hv.Traits) (*VM, *Incoming, error) {
	m := h.manager
	var v *VM
	err := h.ifFree(key, name, func(tx store.Tx) (err error) {
		if v, err = h.create(tx, key, name, definition, &haState{cpu: t.CPU}); err == nil {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.standbys = append(slices.Clip(m.standbys), v)
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	buffers, err := v.reserveCheckpoints("secondary")
	if err != nil {
		h.Destroy(v)
		return nil, nil, err
	}
	v.standbyBuffers.Store(buffers)
	if v.state().deleted { // Destroy has not seen them
		buffers.release()
	}
	defer v.backends.volumes.each((*clusterpool.Disk).StandBy)
	return h.arrive(v, t)
}

// Buffers returns the memory that is reserved for a standby's checkpoints, until it is promoted or destroyed.
func (in *Incoming) Buffers() *CheckpointBuffers { return in.vm.standbyBuffers.Load() }

// DiscardStandby destroys the secondary of a VM, if this node has one.
func (h *HA) DiscardStandby(key string) {
	for _, v := range h.Standbys() {
		if v.Key() == key {
			h.Destroy(v)
		}
	}
}

// Standbys returns the secondaries on this node. The list must not be changed.
func (h *HA) Standbys() []*VM {
	h.manager.mu.Lock()
	defer h.manager.mu.Unlock()
	return h.manager.standbys
}

// withStandbys returns all VMs that may hold resources of the node.
func (m *Manager) withStandbys() []*VM {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Concat(m.local, m.clustered, m.standbys)
}

// VM returns the VM that is being received.
func (in *Incoming) VM() *VM { return in.vm }

// Promote makes a standby that has loaded its checkpoint one of the node's VMs. It counts as having migrated here from
// the given epoch, so HA.Add adopts it.
func (in *Incoming) Promote(from uint64, run bool) error {
	v, m := in.vm, in.vm.manager
	name := v.Name()
	if x, ok := m.ha.lookupKey(v.Key()); ok { // a standby learns of a rename only when it is adopted
		name = x.Name
	}
	return m.ha.ifFree(v.Key(), name, func(store.Tx) error {
		v.ha.Load().from, in.promoted = from, true
		in.AwaitCluster(run)
		in.Buffers().release()
		m.mu.Lock()
		defer m.mu.Unlock()
		if !slices.Contains(m.standbys, v) {
			return errDeleted(v)
		}
		m.standbys, m.clustered = without(m.standbys, v), append(slices.Clip(m.clustered), v)
		return nil
	})
}
