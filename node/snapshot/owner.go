package snapshot

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/node/errdefs"
	"ringo/node/storage"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// owner is a VM whose snapshots are looked for. Its name is unique only on its node: a namesake is a VM of
// that name on another node, whose checkpoints may lie in the same cluster pool.
type owner struct {
	identity string
	volumes  []string
	node     string // that has it, if it is a local VM of a member
	twin     bool   // it is local, and the cluster has an HA VM of its name
}

func (m *Manager) owner(name string) (o owner, err error) {
	vms := m.env.VMs
	if o.identity, err = vms.Identity(name); err != nil {
		return o, err
	}
	x, protected := vms.HA().Lookup(name)
	if v, err := vms.Find(name); err == nil && !v.IsHA() {
		o.node, o.twin, o.volumes = vms.HA().Self(), protected, slices.Concat(v.Definition().Volumes(), v.Latest().Volumes())
	} else {
		o.volumes = x.Volumes
	}
	return o, nil
}

// hasVolumeOf reports whether the VM has one of the volumes of a snapshot.
func (o *owner) hasVolumeOf(a *checkpoint.About) bool {
	return slices.ContainsFunc(o.volumes, func(volume string) bool { return a.Volumes[volume] != "" })
}

// leavesToNamesake reports whether a checkpoint in a cluster pool is certainly not the VM's.
func (o *owner) leavesToNamesake(a *checkpoint.About) bool {
	if o.node == "" || o.node == a.Node || o.hasVolumeOf(a) || o.identity != "" && o.identity == a.Identity {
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
		if err != nil || c.full() != full && !slices.Contains(slices.Collect(maps.Values(a.Volumes)), full) {
			continue
		}
		user := ""
		if s, err := m.find(a.VM, part); err == nil && s.volume == c.full() && !s.foreign {
			user = a.VM
		} else {
			user, _ = m.namesakeUsing(a.VM, a) // as far as the nodes answer
		}
		if user != "" {
			err := fmt.Errorf("it is %w as a part of the snapshot %s of VM %s", errdefs.ErrInUse, part, user)
			return errcode.WithRemedy(err, remedy.DeleteSnapshot.ForItem(a.VM, part))
		}
	}
	return nil
}

// listed is a volume that is the checkpoint of a snapshot.
type listed struct {
	pool.Info
	pool     storage.NamedStore
	vm, name string // as its name has them
}

func (c *listed) full() string { return c.pool.Name + "/" + c.Name }

// checkpoints lists the checkpoints of all VMs.
func (m *Manager) checkpoints() (all []listed) {
	for _, p := range m.env.Pools.Stores() {
		for _, v := range p.Volumes() {
			if vm, name, ok := cutCheckpoint(v.Name); ok && v.Snapshot {
				all = append(all, listed{v, p, vm, name})
			}
		}
	}
	return all
}

// ReleaseVolume prepares the rename of a volume. It fails if a VM's snapshot refers to the volume. Otherwise it deletes
// the backup bases that include the volume, and returns their VMs.
func (m *Manager) ReleaseVolume(full string) (vms []string, err error) {
	var bases []string
	for _, c := range slices.DeleteFunc(m.checkpoints(), m.unreachable) {
		a, err := m.header(c.pool, c.full(), c.Name)
		if err != nil {
			continue // no VM can be reverted to it
		}
		named := a.Volumes[full] != ""
		if !named && !isBackup(c.name) && strings.Contains(a.Definition, full) {
			d, err := m.env.VMs.Validate(a.VM, []byte(a.Definition))
			named = err != nil || slices.Contains(d.Volumes(), full)
		}
		switch {
		case !named:
		case strings.HasPrefix(c.name, v1.BackupSnapshot+keyed):
			return nil, fmt.Errorf("volume %s is %w by a replica of VM %s, whose base is the snapshot %s", full, errdefs.ErrInUse, a.VM, c.name)
		case !isBackup(c.name):
			return nil, fmt.Errorf("volume %s is %w by the snapshot %s of VM %s; delete that first", full, errdefs.ErrInUse, c.name, a.VM)
		default:
			bases, vms = append(bases, c.full()), append(vms, a.VM)
		}
	}
	for _, base := range bases {
		if err := m.remove(base); err != nil {
			return nil, err
		}
	}
	return slices.Compact(vms), nil
}
