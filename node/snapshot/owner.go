package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/internal/vmid"
	"ringo/node/errdefs"
	"ringo/node/storage"
	"ringo/node/vm"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// owner is a VM whose snapshots are looked for.
//
// A checkpoint is filed under the name that its VM had at the time, and its header says whose it is. So a rename copies
// nothing, and a VM looks under all names that it has had.
//
// Checkpoints from below level 0.5 have no ID. There a name is unique only on its node: a namesake is a VM of that name
// on another node, whose checkpoints may lie in the same cluster pool.
type owner struct {
	names    []string // the present one first
	identity vmid.Identity
	volumes  []string
	node     string // that has it, if it is a local VM of a member
	twin     bool   // it is local, and the cluster has an HA VM of its name
}

func (m *Manager) owner(name string) (o owner, err error) {
	vms := m.env.VMs
	if o.identity, err = vms.Identity(name); err != nil {
		return o, err
	}
	o.names = o.identity.Names(name)
	x, protected := vms.HA().Lookup(name)
	if v, err := vms.Find(name); err == nil && !v.IsHA() {
		o.node, o.twin, o.volumes = vms.HA().Self(), protected, slices.Concat(v.Definition().Volumes(), v.Latest().Volumes())
	} else {
		o.volumes = x.Volumes
	}
	return o, nil
}

// labelOf returns what a checkpoint records about its VM.
func labelOf(a *checkpoint.About) vmid.Label {
	return vmid.Label{Name: a.VM, Identity: a.Identity, IsID: a.IsID}
}

// owns reports whether a checkpoint under one of the VM's names is its own.
func (o *owner) owns(a *checkpoint.About) bool { return o.identity.Owns(labelOf(a)) }

// hasIdentityOf reports whether a checkpoint has the VM's ID or its mark, which may be empty.
func (o *owner) hasIdentityOf(a *checkpoint.About) bool {
	if id := o.identity.ID(); id != "" {
		return a.Identity == string(id) || a.Identity == "" && o.identity.IsUnmarked()
	}
	return a.Identity == string(o.identity)
}

// NeedingIDs describes the snapshots that the node's own VMs would lose below level 0.5. There a VM looks only under
// its present name, has adopted nothing, and finds no embedded checkpoint.
func (m *Manager) NeedingIDs() (all []string) {
	for _, v := range m.env.VMs.Local() {
		name := v.Name()
		mark := v.Identity().Mark(name)
		snapshots, _ := m.List(name) // a VM that is gone has none
		for _, s := range snapshots {
			if m.isEmbedded(s.volume) || s.about != nil && (s.about.VM != name || !mark.Owns(labelOf(s.about))) {
				all = append(all, s.Name+" of VM "+name)
			}
		}
	}
	return all
}

// nameIn returns the name of the snapshot whose checkpoint a volume is, if it is filed under one of the VM's names.
// present says that this is the VM's present name.
func (o *owner) nameIn(v pool.Info) (name string, present, ok bool) {
	for i, vm := range o.names {
		if name, ok := nameIn(vm, v); ok {
			return name, i == 0, true
		}
	}
	return "", false, false
}

// mayOwn guesses whether a checkpoint that cannot be read is the VM's. has reports whether a volume exists.
func (o *owner) mayOwn(snapshot string, has func(volume string) bool) bool {
	if o.identity.IsUnmarked() {
		return true
	}
	if o.identity.ID() == "" {
		return false
	}
	return len(o.volumes) == 0 || slices.ContainsFunc(o.volumes, func(volume string) bool { return has(volume + "@" + snapshot) })
}

// formerNames has the renamed VMs, by each of their former names.
type formerNames map[string][]vm.Renamed

// bearer returns the present name of the renamed VM that owns a checkpoint, or "".
func (f formerNames) bearer(a *checkpoint.About) string {
	for _, r := range f[a.VM] {
		if r.Identity.Owns(labelOf(a)) {
			return r.Name
		}
	}
	return ""
}

// as returns the description of a checkpoint with the present name of its VM, also in its definition.
func (m *Manager) as(name string, a *checkpoint.About) *checkpoint.About {
	if a == nil || a.VM == name {
		return a
	}
	text, err := m.env.VMs.Renamed([]byte(a.Definition), name)
	if err != nil { // whoever uses the definition reports what is wrong with it
		text, _ = settings.Edit{Op: settings.OpSet, Key: "name", Value: name}.Apply([]byte(a.Definition))
	}
	now := *a
	now.VM, now.Definition = name, string(text)
	return &now
}

// hasVolumeOf reports whether the VM has one of the volumes of a snapshot.
func (o *owner) hasVolumeOf(a *checkpoint.About) bool {
	return slices.ContainsFunc(o.volumes, func(volume string) bool { return a.Volumes[volume] != "" })
}

// leavesToNamesake reports whether a checkpoint in a cluster pool is certainly not the VM's.
func (o *owner) leavesToNamesake(a *checkpoint.About) bool {
	if o.node == "" || o.node == a.Node || o.hasVolumeOf(a) {
		return false
	}
	if a.Identity != "" && (a.Identity == string(o.identity) || a.Identity == string(o.identity.ID())) {
		return false
	}
	return a.Node != "" || o.twin
}

// namesakeUsing returns another VM of the same name that uses a volume of a snapshot, if this VM uses none of them. It
// is for checkpoints that do not say whose they are: earlier versions wrote such checkpoints, and a VM that has
// migrated leaves them. This VM may be gone.
func (m *Manager) namesakeUsing(vm string, a *checkpoint.About) (string, error) {
	if o, _ := m.owner(vm); a == nil || o.hasVolumeOf(a) {
		return "", nil
	}
	volumes := slices.Sorted(maps.Keys(a.Volumes))
	users, err := m.env.VMs.OtherUsers(context.Background(), vm, volumes)
	for _, volume := range volumes {
		for _, user := range users[volume] {
			if strings.HasPrefix(user, vm+" on ") {
				return user, nil
			}
		}
	}
	return "", err
}

// CheckDeleteVolume refuses to take a part from a snapshot of a VM. What a deleted VM has left may go, and
// so may the base of a backup, without which the next one is merely a full one.
func (m *Manager) CheckDeleteVolume(full string) error {
	_, part, isPart := strings.Cut(full, "@")
	if _, name, ok := cutCheckpoint(full); ok {
		part = name
	}
	if !isPart || isBackup(part) {
		return nil
	}
	for _, c := range m.checkpoints() {
		if c.name != part {
			continue
		}
		a, err := m.header(c.pool, c.full(), c.Name)
		if undecided := m.errUndecided(c, err); undecided != nil {
			return undecided
		}
		if err != nil || c.full() != full && !slices.Contains(slices.Collect(maps.Values(a.Volumes)), full) {
			continue
		}
		user := ""
		if s, err := m.find(c.vm, part); err == nil && s.volume == c.full() && !s.foreign {
			user = c.vm
		} else if r := m.remoteOwner(c, a); r != nil {
			user = r.Name + " on " + r.Node
		} else {
			user, _ = m.namesakeUsing(c.vm, a) // as far as the nodes answer
		}
		if user != "" {
			vm, shown := m.shownOwner(c, a)
			err := fmt.Errorf("it is %w as a part of the snapshot %s of VM %s", errdefs.ErrInUse, shown, user)
			return errcode.WithRemedy(err, remedy.DeleteSnapshot.ForItem(vm, shown))
		}
	}
	return nil
}

// listed is a volume that is the checkpoint of a snapshot.
type listed struct {
	pool.Info
	pool storage.NamedStore
	vm   string // the present name of its VM; if that is gone, the name under which it is filed
	name string // of the snapshot
}

func (c *listed) full() string { return c.pool.Name + "/" + c.Name }

// checkpoints lists the checkpoints of all VMs.
func (m *Manager) checkpoints() []listed {
	return m.checkpointsAmong(func(p storage.NamedStore) []pool.Info { return p.Volumes() })
}

// checkpointsUnder lists the checkpoints that are filed under some names.
func (m *Manager) checkpointsUnder(names ...string) []listed {
	return m.checkpointsAmong(func(p storage.NamedStore) []pool.Info { return filedUnder(p, names...) })
}

func (m *Manager) checkpointsAmong(volumesOf func(storage.NamedStore) []pool.Info) (all []listed) {
	former := formerNames(m.env.VMs.FormerNames())
	for _, p := range m.env.Pools.Stores() {
		for _, v := range volumesOf(p) {
			if vm, name, ok := cutCheckpoint(v.Name); ok && v.Snapshot {
				c := listed{v, p, vm, name}
				c.vm = m.presentName(c, former)
				all = append(all, c)
			}
		}
	}
	return all
}

// presentName returns the present name of a checkpoint's VM. It reads the header only if the name under which the
// checkpoint is filed may be a former name, or an abbreviation.
func (m *Manager) presentName(c listed, former formerNames) string {
	bearers := former[c.vm]
	if len(bearers) == 0 && len(c.vm) != abbreviated {
		return c.vm
	}
	if !m.unreachable(c) {
		if a, err := m.header(c.pool, c.full(), c.Name); err == nil {
			return cmp.Or(former.bearer(a), a.VM)
		}
	}
	if len(bearers) > 0 { // the clean-up must not take it for a deleted VM's
		return bearers[0].Name
	}
	return c.vm
}

// ReleaseVolume prepares the rename of a volume. It fails if a VM's snapshot refers to the volume. Otherwise it deletes
// the backup bases that include the volume, and returns their VMs.
func (m *Manager) ReleaseVolume(full string) (vms []string, err error) {
	var bases []string
	for _, c := range slices.DeleteFunc(m.checkpoints(), m.unreachable) {
		a, err := m.header(c.pool, c.full(), c.Name)
		if undecided := m.errUndecided(c, err); undecided != nil && m.hasVolume(full+"@"+c.name) {
			return nil, fmt.Errorf("volume %s: %w", full, undecided)
		}
		if err != nil {
			continue // no VM can be reverted to it
		}
		named := a.Volumes[full] != ""
		if !named && !isBackup(c.name) && strings.Contains(a.Definition, full) {
			d, err := m.env.VMs.Validate(c.vm, []byte(m.as(c.vm, a).Definition))
			named = err != nil || slices.Contains(d.Volumes(), full)
		}
		switch {
		case !named:
		case strings.HasPrefix(c.name, v1.BackupSnapshot+keyed):
			return nil, fmt.Errorf("volume %s is %w by a replica of VM %s, whose base is the snapshot %s", full, errdefs.ErrInUse, c.vm, c.name)
		case !isBackup(c.name):
			vm, shown := m.shownOwner(c, a)
			return nil, fmt.Errorf("volume %s is %w by the snapshot %s of VM %s; delete that first", full, errdefs.ErrInUse, shown, vm)
		default:
			bases, vms = append(bases, c.full()), append(vms, c.vm)
		}
	}
	for _, base := range bases {
		if err := m.remove(base); err != nil {
			return nil, err
		}
	}
	return slices.Compact(vms), nil
}

// unreachable reports whether a checkpoint lies in a cluster pool, and no copy of it is reachable. Each
// attempt to read it would hold the schedules up until it times out.
func (m *Manager) unreachable(c listed) bool {
	p := m.env.Pools.SlabPool(c.pool.Name)
	if p == nil {
		return false
	}
	v, _, err := p.Find(c.Name)
	return err != nil || m.env.Pools.Manager(c.pool.Name).AvailableCopies(v) == 0
}

// DeleteBackups deletes the snapshots that exports have taken of a VM that was deleted, and its saved state.
func (m *Manager) DeleteBackups(vm string, identity vmid.Identity) {
	deleted := owner{names: identity.Names(vm), identity: identity}
	for _, c := range m.checkpointsUnder(deleted.names...) {
		if _, _, ok := deleted.nameIn(c.Info); !ok || !isBackup(c.name) && c.name != v1.SavedState {
			continue
		}
		kept, _ := m.List(c.vm) // the snapshots of a twin or a namesake
		if slices.ContainsFunc(kept, func(s Snapshot) bool { return s.volume == c.full() }) {
			continue
		}
		about, _ := m.header(c.pool, c.full(), c.Name) // remove reports an error
		if identity.ID() != "" && about != nil && !deleted.owns(about) {
			continue
		}
		user, err := m.namesakeUsing(vm, about)
		if user != "" {
			continue
		}
		if err == nil || about.Node == "" || about.Node == m.env.VMs.HA().Self() {
			err = m.remove(c.full())
		}
		if err != nil {
			m.env.Log.Warnf("VM %s: snapshot %s stays: %v", vm, c.name, err)
		}
	}
}
