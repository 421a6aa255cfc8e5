package owners

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/catalog"
	"ringo/control/backup/restore"
	"ringo/control/cluster/peers"
	"ringo/control/nas"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/vm/define"
	"ringo/control/vm/locate"
	"ringo/control/vm/vms"
	"ringo/control/volume"
	"ringo/node"
)

// Manager checks and performs the operations of owners. It is safe for concurrent use.
type Manager struct {
	Node     *node.Node
	Cluster  *peers.Cluster
	Users    *users.Registry
	VMs      *vms.Manager
	Volumes  *volume.Manager
	Locator  *locate.Locator
	Editor   *define.Editor
	Targets  *catalog.Manager
	Restores *restore.Manager
	Library  *nas.Library

	mu       sync.Mutex            // held while a quota is checked and used; guards creating
	creating map[string]*task.Task // each owner's latest task on this node that creates a VM
}

func isOwner(u users.User) bool { return u.Role != v1.RoleAdminister }

func forbid(found string) error { return errcode.Forbidden.New(found, "ask an administrator") }

// CheckChange prevents an owner from changing a template. An owner's tag on a template only permits cloning it.
func (m *Manager) CheckChange(u users.User, name string) error {
	if !isOwner(u) {
		return nil
	}
	if v, err := m.VMs.Find(name); err == nil && v.Latest().Template {
		return forbid(name + " is a template, from which an owner only creates VMs")
	}
	return nil
}

// CheckOwnSnapshot prevents an owner from changing or deleting a snapshot that is not the owner's: the base of a backup or a replica,
// or one that an earlier VM of the same name has left.
func (m *Manager) CheckOwnSnapshot(u users.User, name, snapshot string) error {
	if !isOwner(u) {
		return nil
	}
	switch stored, err := m.VMs.Snapshots.Stored(name, snapshot); {
	case err != nil:
		return err
	case strings.HasPrefix(stored, v1.BackupSnapshot):
		return forbid("the snapshot " + snapshot + " is the base of a backup or a replica")
	case m.Node.Snapshots.IsOrphan(name, stored):
		return forbid("the snapshot " + snapshot + " belongs to an earlier VM " + name)
	}
	return nil
}

// Media lists the ISO images that an owner may insert, and the shares whose listing is incomplete.
func (m *Manager) Media(ctx context.Context) (names, partial []string) {
	names = m.isoVolumes()
	shared, partial := m.Library.ISOs(ctx)
	for _, full := range shared {
		names = append(names, bundle.SharePrefix+full)
	}
	return names, partial
}

func (m *Manager) isoVolumes() (names []string) {
	for _, v := range m.Volumes.ISOs(true) {
		names = append(names, v.Name)
	}
	return names
}

// CheckMedium prevents an owner from inserting anything that Media does not list. Any other medium could be
// another VM's disk.
func (m *Manager) CheckMedium(ctx context.Context, u users.User, c v1.DefinedCDROM) error {
	if isOwner(u) && !slices.Contains(m.isoVolumes(), c.Volume) && !m.Library.HasISO(ctx, c.Share) {
		return errcode.WithRemedy(forbid("an owner inserts only ISO images in pools and in the library"), remedy.ListMedia)
	}
	return nil
}

// mayRestore reports whether a backup that matches a VM's identity is certain enough to be the VM's own.
//
// Without an ID only the UUID tells the VM from an earlier one of its name. If that is derived from the name, it tells
// nothing, and only an administrator may decide.
func mayRestore(u users.User, v *v1.VM, b *backup.Backup) bool {
	if v.ID != "" && b.VM.ID == v.ID {
		return true
	}
	if v.ID == "" && b.VM.UUID != vms.UUIDOf(v.Latest()) {
		return false
	}
	return !isOwner(u) || !backup.MayBeDerived(b.VM.UUID)
}

// Backups lists a VM's backups on all targets, newest first. missing lists the targets that could not be read.
func (m *Manager) Backups(ctx context.Context, u users.User, v *v1.VM) (all []v1.Backup, missing []string) {
	return m.backupsOn(ctx, u, v, "")
}

// backupsOn is Backups for one target, so that no other one delays or fails it. An empty target stands for all.
func (m *Manager) backupsOn(ctx context.Context, u users.User, v *v1.VM, target string) (all []v1.Backup, missing []string) {
	for _, t := range m.Targets.List() {
		if target != "" && t.Name != target {
			continue
		}
		some, err := m.Targets.Select(ctx, t.Name, backup.SubjectOf(v), func(b *backup.Backup) bool { return mayRestore(u, v, b) })
		if err != nil {
			missing = append(missing, "backup target "+t.Name)
		}
		all = append(all, some...)
	}
	slices.SortStableFunc(all, func(a, b v1.Backup) int { return b.Made.Compare(a.Made) })
	return all, missing
}

// FindBackup returns one of Backups. An empty target stands for any, and an empty ID for the newest.
func (m *Manager) FindBackup(ctx context.Context, u users.User, name, target, id string) (v1.Backup, error) {
	v, err := m.VMs.Find(name)
	if err != nil {
		return v1.Backup{}, err
	}
	all, missing := m.backupsOn(ctx, u, &v, target)
	i := slices.IndexFunc(all, func(b v1.Backup) bool { return b.ID == cmp.Or(id, b.ID) })
	switch {
	case len(missing) > 0 && (i < 0 || id == ""): // the wanted backup may be on the unreadable target
		return v1.Backup{}, errcode.PeerFailed.New("the "+missing[0]+" cannot be read", "name a backup of another target, or ask an administrator")
	case i < 0:
		return v1.Backup{}, errcode.NotFound.Suggest("the VM "+name+" has no such backup", remedy.ListBackupsOfVM.For(name))
	}
	return all[i], nil
}

// MayRead reports whether Backups would list a backup for a user and a VM.
func (m *Manager) MayRead(u users.User, name string, b *backup.Backup) bool {
	v, err := m.VMs.Find(name)
	return err == nil && backup.SubjectOf(&v).Owns(b) && mayRestore(u, &v, b)
}

// StartRestore starts a task that replaces a stopped VM with one of its backups. The VM keeps its tags.
func (m *Manager) StartRestore(ctx context.Context, u users.User, name string, q v1.RestoreInPlace) (*task.Task, error) {
	b, err := m.FindBackup(ctx, u, name, q.Target, q.Backup)
	if err != nil {
		return nil, err
	}
	r := v1.TargetRestore{Backup: b.ID, Name: name, Replace: true, KeepTags: true}
	if err := m.checkRestore(ctx, u, b.Target, r); err != nil {
		return nil, err
	}
	return m.Restores.KeysFromTarget(ctx, u, b.Target, r, rollbackKeys(u))
}
