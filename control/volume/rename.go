package volume

import (
	"cmp"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/internal/release"
	"ringo/node/storage"
	"ringo/storage/pool"
)

// CheckRename checks that a volume can be renamed, apart from its use by VMs and their snapshots. to may include
// the pool. The result is the new name as POOL/NAME.
func (m *Manager) CheckRename(full, to string, pre version.Precondition) (string, error) {
	v, err := m.Find(full)
	if err != nil {
		return "", err
	}
	in, _, _ := strings.Cut(full, "/")
	name := strings.TrimPrefix(to, in+"/")
	switch {
	case strings.Contains(name, "/"):
		return "", fault.Field("name", "a volume is renamed within its pool %s; a clone or a disk move takes it to another", in)
	case strings.Contains(name, "@") || pool.CheckName(name) != nil:
		return "", fault.Field("name", "found %q, expected at most 63 letters, digits, '.', '_' and '-', beginning with a letter or digit", name)
	case v.Snapshot:
		return "", errcode.Conflict.New(full+" is a snapshot", "rename its volume, or clone it")
	case v.InUse:
		return "", errcode.Conflict.New("the volume "+full+" is in use by "+cmp.Or(strings.Join(v.UsedBy.List(), ", "), "the node, a task or its linked clones"), "shut down the VMs that use it, or eject it")
	}
	if m.node.Pools.ClusterPool(full) != nil {
		err = m.node.Pools.Level().Require(release.Level04, "renaming a volume of a cluster pool")
	}
	return in + "/" + name, cmp.Or(err, pre.Check(v.Version), m.checkNoReplica(full), m.checkNotInSettings(full), m.Vacant(in+"/"+name))
}

// checkNotInSettings fails if the node's settings refer to a volume anywhere other than in a VM.
func (m *Manager) checkNotInSettings(full string) error {
	b, user := m.node.Config.Bundle(), ""
	if b.Node.Drivers == full {
		user = "node.drivers"
	}
	if b.Node.Swap != nil && b.Node.Swap.Volume == full {
		user = "node.swap"
	}
	for _, j := range b.BackupJobs {
		if slices.ContainsFunc(j.SkipNamed, func(d bundle.NamedDisk) bool { return d.Name == full }) {
			user = "skip-disks of the backup job " + j.Name
		}
	}
	if user != "" {
		return errcode.Conflict.New(user+" names the volume "+full, "change that first")
	}
	return nil
}

// Rename renames a volume and its snapshots. to is the full name that CheckRename returned. Rename does not update
// any VM.
func (m *Manager) Rename(full, to string) error {
	defer m.changed(to)
	_, next, _ := strings.Cut(to, "/")
	return m.change(full, nil, func(p storage.Store, name string) error { return p.RenameWithSnapshots(name, next) })
}
