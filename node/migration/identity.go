package migration

import (
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/internal/vmid"
)

// identify returns the identity that an arriving VM gets. With that, it owns its own snapshots, and none of another VM
// of this node. The result is nil if the VM gets the mark of a new VM.
//
// obstacles are the checkpoints of other VMs that rule the migration out.
func (d *destination) identify(m *manifest, def *bundle.VM) (x *vmid.Identity, obstacles []string) {
	shared := m.checkpointsIn(d.Pools)
	strangers := d.Snapshots.Strangers(def.Name, shared)
	if d.VMs.HasIDs() {
		identity := m.identityWithID(def)
		if claimed := d.Snapshots.Claimed(identity, shared); len(claimed) > 0 {
			if len(shared) > 0 { // only the copies of checkpoints get the ID
				return nil, claimed
			}
			identity = identity.Narrowed()
		}
		return &identity, m.collisions(strangers)
	}
	x = m.Mark
	if m.Identity != "" {
		x = &m.Identity // its ID is dormant here
	}
	switch {
	case x == nil || x.Mark(def.Name) != "" || len(strangers) == 0:
		return x, m.collisions(strangers)
	case len(m.Snapshots) > 0:
		return nil, strangers
	}
	return nil, nil // it loses the bases of its backups
}

// identityWithID returns the VM's identity. A VM that has no ID gets one, and claims its backups and its replica.
func (m *manifest) identityWithID(def *bundle.VM) vmid.Identity {
	if m.Identity != "" {
		return m.Identity
	}
	mark := vmid.Identity(vmid.New()) // a VM without snapshots sends none
	if m.Mark != nil {
		mark = *m.Mark
	}
	return mark.Assign(vmid.New(), def.Name, def.UUID, time.Now())
}

// collisions returns the checkpoints that have the name of an arriving snapshot.
func (m *manifest) collisions(checkpoints []string) []string {
	return slices.DeleteFunc(checkpoints, func(volume string) bool {
		return !slices.ContainsFunc(m.Snapshots, func(s movingSnapshot) bool { return strings.Contains(volume, "@"+s.Snapshot+"+") })
	})
}
