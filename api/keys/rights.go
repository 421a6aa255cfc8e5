package keys

import (
	"fmt"
	"slices"

	"ringo/api/v1"
)

// Rights is a set of rights. Only their names are stored, so the bits may change.
type Rights uint32

// The rights that a custom role can have.
const (
	RightPower Rights = 1 << iota
	RightConsole
	RightSnapshot
	RightResize
	RightAlerts
	RightSync
	RightRevert
	RightRestore
	RightMedia
	RightCreate
	RightDelete
	RightMigrate
	RightBackup
	RightAudit
	RightUsers

	// Each of these stands for the operations of a built-in role that have no right above. So no custom role gets
	// a new operation by default.
	restOfMonitor
	restOfView
	restOfOperate
	restOfOwn
	restOfAdminister
	restOfExport
)

var namedRights = []struct {
	bit Rights
	v1.Right
}{
	{RightPower, v1.Right{Name: "power", Role: v1.RoleOperate, Text: "start, stop, reset, pause and hibernate VMs"}},
	{RightConsole, v1.Right{Name: "console", Role: v1.RoleOperate, Text: "type at the consoles and screens of VMs, and connect to their vsock ports"}},
	{RightSnapshot, v1.Right{Name: "snapshot", Role: v1.RoleOperate, Text: "take snapshots"}},
	{RightResize, v1.Right{Name: "resize", Role: v1.RoleOperate, Text: "resize the memory of running VMs"}},
	{RightAlerts, v1.Right{Name: "alerts", Role: v1.RoleOperate, Text: "acknowledge and silence alerts"}},
	{RightSync, v1.Right{Name: "sync", Role: v1.RoleOperate, Text: "bring replicas up to date"}},
	{RightRevert, v1.Right{Name: "revert", Role: v1.RoleOwn, Text: "revert VMs to snapshots, and delete snapshots"}},
	{RightRestore, v1.Right{Name: "restore", Role: v1.RoleOwn, Text: "restore VMs from their backups, and read the files of backups and snapshots"}},
	{RightMedia, v1.Right{Name: "media", Role: v1.RoleOwn, Text: "change the CDs of VMs"}},
	{RightCreate, v1.Right{Name: "create", Role: v1.RoleOwn, Text: "create VMs from templates, within the user's quota"}},
	{RightDelete, v1.Right{Name: "delete", Role: v1.RoleOwn, Text: "delete VMs with their disks"}},
	{RightMigrate, v1.Right{Name: "migrate", Role: v1.RoleAdminister, Text: "migrate VMs between the cluster's nodes"}},
	{RightBackup, v1.Right{Name: "backup", Role: v1.RoleAdminister, Text: "run backup jobs"}},
	{RightAudit, v1.Right{Name: "audit", Role: v1.RoleAdminister, Text: "read the audit log"}},
	{RightUsers, v1.Right{Name: "users", Role: v1.RoleAdminister, Text: "manage users, groups, roles and sessions, within the user's own rights"}},
}

// AllRights describes the rights that a custom role can have.
func AllRights() (all []v1.Right) {
	for _, r := range namedRights {
		all = append(all, r.Right)
	}
	return all
}

// ParseRights returns the rights with the given names. Beside an error it returns those that it knows.
func ParseRights(names []string) (rights Rights, err error) {
	known := AllRights()
	for _, name := range names {
		i := slices.IndexFunc(known, func(r v1.Right) bool { return r.Name == name })
		if i < 0 {
			err = fmt.Errorf("found the right %.70q; there are %q", name, (^Rights(0)).Names())
			continue
		}
		rights |= namedRights[i].bit
	}
	return rights, err
}

// Names lists those of the rights that a custom role can have.
func (r Rights) Names() (names []string) {
	for _, x := range namedRights {
		if r.Has(x.bit) {
			names = append(names, x.Name)
		}
	}
	return names
}

// Has reports whether r includes all of the other rights.
func (r Rights) Has(other Rights) bool { return r&other == other }

// RestOf returns the right to the operations of a built-in role that belong to no named right.
func RestOf(role string) Rights {
	switch role {
	case v1.RoleMonitor:
		return restOfMonitor
	case v1.RoleView:
		return restOfView
	case v1.RoleOperate:
		return restOfOperate
	case v1.RoleOwn:
		return restOfOwn
	case v1.RoleExport:
		return restOfExport
	}
	return restOfAdminister
}

var rightsOfRoles = func() map[string]Rights {
	all := map[string]Rights{}
	roles := append(Roles(), v1.RoleExport)
	for _, role := range roles {
		for _, lower := range roles {
			if Allows(role, lower) {
				all[role] |= RestOf(lower)
			}
		}
		for _, r := range namedRights {
			if Allows(role, r.Role) {
				all[role] |= r.bit
			}
		}
	}
	return all
}()

// RightsOf returns the rights of a built-in role. Any other name has none.
func RightsOf(role string) Rights { return rightsOfRoles[role] }

// Role returns the highest built-in role all of whose rights are in r, or v1.RoleNone.
func (r Rights) Role() string {
	for _, role := range slices.Backward(Roles()) {
		if r.Has(RightsOf(role)) {
			return role
		}
	}
	return v1.RoleNone
}

// Ceiling returns the lowest built-in role that has all of r.
func (r Rights) Ceiling() string {
	for _, role := range Roles() {
		if RightsOf(role).Has(r) {
			return role
		}
	}
	return v1.RoleAdminister
}

// needingTags returns an owner's rights, whose limits are defined by the VMs that have the owner's tags.
func needingTags() Rights { return RightsOf(v1.RoleOwn) &^ RightsOf(v1.RoleOperate) }

// refusingTags returns the rights that concern more than single VMs.
func refusingTags() Rights {
	return RightsOf(v1.RoleAdminister)&^RightsOf(v1.RoleOwn) | RightAlerts | RightSync
}
