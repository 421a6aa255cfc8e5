package replica

import (
	"cmp"
	"context"
	"fmt"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/internal/vmid"
)

// A replica learns the ID of its source's VM at a sync, and asks by the ID from then on. So it follows a rename, and
// does not pass to a namesake. The status has the ID and the last known name; each instant has the whole identity.

// sourceVM returns what is known of the source's VM.
func (m *Manager) sourceVM(d *definition) vmid.Ref {
	status := m.storedStatus(d)
	return vmid.Ref{ID: vmid.ID(status.VMID), Name: cmp.Or(status.VMName, d.VM)}
}

// isSameVM reports whether the VM that has answered is the one that a replica follows. known is the ID that the
// replica has learned, and last its complete instant; either may be missing.
func isSameVM(at v1.ExportSource, known vmid.ID, name string, last *instant) bool {
	switch {
	case len(at.Snapshots) > 0: // only this replica has the key that makes them
		return true
	case known != "":
		return at.Identity.ID == string(known)
	case at.Identity.ID == "" || last == nil || last.UUID == "":
		return true
	}
	return backup.Claims(at.Identity.Claim, name, last.UUID)
}

// checkSameVM stops a sync from a namesake, unless an administrator has confirmed it.
func (s *syncing) checkSameVM(at v1.ExportSource) error {
	known := s.sourceVM(s.definition)
	if !s.confirmed && !isSameVM(at, known.ID, s.VM, s.complete) {
		return s.errNoBase("the source's VM " + known.Name + " is another VM than the one that this replica has followed")
	}
	return nil
}

// checkRenamed fails unless the VM that d names is the source of the replica old. That lets an administrator tell a
// replica of a rename that has happened before it learned the ID.
func (m *Manager) checkRenamed(ctx context.Context, old, d *definition) error {
	asking := *d
	asking.Key = old.Key
	_, at, err := m.reach(ctx, &asking)
	known := m.sourceVM(old)
	if err != nil || len(at.Snapshots) == 0 && (known.ID == "" || at.Identity.ID != string(known.ID)) {
		return errUnchangeable(old, known.Name)
	}
	return nil
}

func errUnchangeable(d *definition, vm string) error {
	return errcode.Conflict.New(fmt.Sprintf("the replica %s is of the VM %s, and lies in the pool %s", d.Name, vm, d.Pool), "remove it to change these")
}
