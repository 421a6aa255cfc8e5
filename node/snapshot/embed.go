package snapshot

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/node/storage"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/clusterpool"
)

// A checkpoint without memory has some KiB, and a volume of a cluster pool or a local pool takes a slab for each copy. So
// such a checkpoint is embedded in a volume of its snapshot. It keeps its name, and is found and read like any other.

// maxEmbeddings is how many checkpoints one Tidy embeds. Each takes some flushes, and the schedules wait for Tidy.
const maxEmbeddings = 100

// hostFor returns the first of a VM's volumes in a pool that is a part of a snapshot, or "".
func hostFor(in string, d *bundle.VM, a *checkpoint.About) string {
	for _, disk := range d.Disks {
		if volume, here := strings.CutPrefix(disk.Volume, in+"/"); here && a.Volumes[disk.Volume] != "" {
			return volume
		}
	}
	return ""
}

// embedding returns a pool that embeds the checkpoint of a snapshot, if that turns out to be small.
func (m *Manager) embedding(p storage.NamedStore, d *bundle.VM, a *checkpoint.About) storage.NamedStore {
	if slabs, host := m.env.Pools.SlabPool(p.Name), hostFor(p.Name, d, a); slabs != nil && host != "" {
		p.Store = embeddingStore{p.Store, slabs, host}
	}
	return p
}

type embeddingStore struct {
	storage.Store
	slabs *clusterpool.Pool
	host  string
}

// Keep implements storage.Store.
func (s embeddingStore) Keep(name string, size uint64, fill func(block.Disk) error) error {
	if s.slabs.CanEmbed(s.host, name, size) {
		return s.slabs.Embed(s.host, name, size, fill)
	}
	return s.Store.Keep(name, size, fill)
}

// embed moves a small checkpoint into a volume of its VM, and reports whether it has tried. Such a checkpoint is a volume
// of its own if release 0.4 has made it, or if it was copied along with a disk.
//
// It leaves out a VM that is off, unless it is in a local pool: the VM could not start while this node holds its volume.
func (h *Housekeeper) embed(c listed) (tried bool) {
	p := h.env.Pools.SlabPool(c.pool.Name)
	if p == nil || p.HostOf(c.Name) != "" || c.Size > checkpoint.SizeWithoutMemory {
		return false
	}
	v, err := h.env.VMs.Find(c.vm)
	if err != nil || v.Busy() != nil || !vm.IsOn(v.Machine().State()) && h.env.Pools.ClusterPool(c.pool.Name) != nil {
		return false
	}
	s, err := h.snapshots.find(c.vm, c.name)
	if err != nil || s.volume != c.full() || s.foreign || s.Problem != "" {
		return false
	}
	host := hostFor(c.pool.Name, v.Definition(), s.about)
	if host == "" || !p.CanEmbed(host, c.Name, c.Size) {
		return false
	}
	if err := p.MoveInto(host, c.Name); err != nil {
		h.env.Log.Debugf("VM %s: the checkpoint of its snapshot %s keeps its slabs for now: %v", c.vm, c.name, err)
	}
	return true
}

// isEmbedded reports whether the volume POOL/NAME lies in another.
func (m *Manager) isEmbedded(full string) bool {
	p := m.env.Pools.SlabPool(full)
	_, volume, _ := strings.Cut(full, "/")
	return p != nil && p.HostOf(volume) != ""
}

// errUndecided returns why a volume must stay as it is, if a checkpoint that may refer to it could not be read. That is nil
// unless the checkpoint is embedded: its host may merely be with a node that is down.
func (m *Manager) errUndecided(c listed, unread error) error {
	if !m.isEmbedded(c.full()) || !errors.Is(unread, clusterpool.ErrUnavailable) {
		return nil
	}
	return fmt.Errorf("it may be a part of the snapshot %s of VM %s: %w", m.shown(c.vm, c.name), c.vm, unread)
}

// mayHideCheckpoints reports whether a volume of a VM may have checkpoints that its pool does not list.
func (m *Manager) mayHideCheckpoints(vm, except string) bool {
	o, _ := m.owner(vm) // a VM that is gone has no volumes
	return slices.ContainsFunc(o.volumes, func(full string) bool {
		p := m.env.Pools.SlabPool(full)
		_, volume, _ := strings.Cut(full, "/")
		return full != except && p != nil && p.MayHideEmbedded(volume)
	})
}
