package snapshot

import (
	"slices"
	"strings"

	"ringo/node/storage"
	"ringo/storage/pool"
)

// duty is what a node's periodic work covers: all of its own pools, and in cluster pools the VMs that it looks after.
// So that work does not grow with the cluster.
type duty struct {
	snapshots *Manager
	names     []string // that these VMs have, or have had
	volumes   []string // of these VMs, as POOL/NAME
}

func (h *Housekeeper) duty() *duty {
	d, vms := &duty{snapshots: h.snapshots}, h.env.VMs.HA().Unowned()
	for _, v := range h.env.VMs.List() {
		vms = append(vms, v.Name())
	}
	for _, vm := range vms {
		if o, err := h.snapshots.owner(vm); err == nil {
			d.names, d.volumes = append(d.names, o.names...), append(d.volumes, o.volumes...)
		}
	}
	slices.Sort(d.names)
	slices.Sort(d.volumes)
	d.names, d.volumes = slices.Compact(d.names), slices.Compact(d.volumes)
	return d
}

func (d *duty) isShared(p storage.NamedStore) bool {
	return d.snapshots.env.Pools.ClusterPool(p.Name) != nil
}

func (d *duty) checkpoints() []listed {
	return d.snapshots.checkpointsAmong(func(p storage.NamedStore) []pool.Info {
		if d.isShared(p) {
			return filedUnder(p, d.names...)
		}
		return p.Volumes()
	})
}

// parts returns the volumes of a pool that may be snapshots of the VMs' disks.
func (d *duty) parts(p storage.NamedStore) (all []pool.Info) {
	if !d.isShared(p) {
		return p.Volumes()
	}
	for _, full := range d.volumes {
		if volume, here := strings.CutPrefix(full, p.Name+"/"); here {
			all = append(all, p.WithPrefix(volume+"@")...)
		}
	}
	return all
}
