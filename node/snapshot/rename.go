package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/node/errdefs"
	"ringo/node/storage"
	nodevm "ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
)

// A VM with an ID is renamed without a change of its snapshots (owner.go). Below level 0.5 its checkpoints are copied to
// the new name, since release 0.4 looks only there. This file has that copy, and the clean-up after one that has failed.

// maxNames is how long the names of a VM and of its snapshot may be together.
const maxNames = 58

// CheckRename says why the snapshots of a VM cannot follow it to another name.
func (m *Manager) CheckRename(vm, to string) error {
	identity, err := m.env.VMs.Identity(vm)
	if err != nil {
		return err
	}
	if err := m.CheckUnread(vm, ""); err != nil {
		return err
	}
	if identity.ID() == "" {
		if err := m.checkCopyTo(vm, to); err != nil {
			return err
		}
	} else if m.jobs.isBusy(vm) {
		return fmt.Errorf("VM %s: %w by an operation on its snapshots; try again when that has ended", vm, errdefs.ErrInUse)
	}
	all, err := m.List(vm)
	for _, s := range all {
		if len(to)+len(s.Name) > maxNames && !isBackup(s.Name) {
			return fmt.Errorf("%w: with its snapshot %s, the name of VM %s may have at most %d characters", errdefs.ErrInUse, m.shown(vm, s.Name), vm, maxNames-len(s.Name))
		}
	}
	return err
}

// checkCopyTo says why the checkpoints of a VM cannot be copied to another name.
func (m *Manager) checkCopyTo(vm, to string) error {
	for _, err := range m.env.Pools.Unusable() {
		return fmt.Errorf("VM %s may have snapshots in a pool that cannot be read: %w", vm, err)
	}
	for _, c := range m.checkpoints() {
		if _, ok := nameIn(to, c.Info); ok {
			c.vm = to
			m.jobs.ifIdle(to, func() { m.deleteLeftover(c) })
		}
	}
	if m.MayExist(to) {
		return fmt.Errorf("%w: an earlier VM %[2]s has left snapshots; delete the volumes %[2]s@..., or choose another name", errdefs.ErrInUse, to)
	}
	return nil
}

// Rename copies the checkpoints of a VM to another name, calls rename, and deletes the originals. So the VM has all its
// snapshots whenever the node may fail. The snapshots of its volumes stay as they are.
func (m *Manager) Rename(ctx context.Context, vm, to string, rename func() error) error {
	defer m.jobs.begin(vm, to)()
	all, err := m.List(vm)
	var originals, copies []string
	for i := 0; i < len(all) && err == nil; i++ {
		var volume string
		if volume, err = m.copyCheckpoint(ctx, &all[i], to); err != nil {
			err = fmt.Errorf("snapshot %s: %w", all[i].Name, err)
		} else {
			originals, copies = append(originals, all[i].volume), append(copies, volume)
		}
	}
	if err == nil {
		err = rename()
	}
	unused := originals
	switch identity, absent := m.env.VMs.Identity(to); {
	case err != nil && absent != nil && !errors.Is(err, nodevm.ErrInDoubt):
		unused = copies
	case err != nil:
		return err // it is not certain which name stays; Tidy deletes the other's
	case identity.Claim().Name == vm && slices.Contains(identity.Former(), vm): // it has got its ID meanwhile, and claims the originals
		unused = copies
	}
	for _, volume := range append(originals, copies...) {
		m.forgetHeader(volume)
	}
	if failed := m.env.Pools.DeleteVolumes(unused); failed != nil {
		m.env.Log.Warnf("VM %s: what its rename has left is deleted later: %v", vm, failed)
	}
	return err
}

// deleteLeftover deletes a checkpoint if an interrupted Rename has left it under the name that its VM does not
// have. The snapshots of the disks stay.
func (m *Manager) deleteLeftover(c listed) {
	if m.isUnclaimed(c) && m.env.VMs.HA().Confirm(context.Background()) == nil && m.isUnclaimed(c) {
		m.forgetHeader(c.full())
		_ = c.pool.Delete(c.Name) // else the next time
	}
}

// isUnclaimed reports whether a checkpoint belongs to no VM, and a rename has left it.
func (m *Manager) isUnclaimed(c listed) bool {
	if _, err := m.env.VMs.Identity(c.vm); err == nil {
		return false
	}
	about, err := m.header(c.pool, c.full(), c.Name)
	return err == nil && (m.hasCounterpart(c, about) || m.hasOutlivedItsParts(about))
}

// hasOutlivedItsParts reports whether this node has copied a checkpoint whose snapshots of disks are all deleted
// by now. A member of an earlier version deletes a snapshot without its copies.
func (m *Manager) hasOutlivedItsParts(about *checkpoint.About) bool {
	if r := about.Renamed; r.From == "" || r.Node != m.env.VMs.HA().Self() || len(about.Volumes) == 0 {
		return false
	}
	for volume, part := range about.Volumes {
		p, name, err := m.env.Pools.Volume(volume)
		if err != nil {
			return false
		}
		_, snapshot, _ := strings.Cut(part, "/")
		if !p.Has(name) || p.Has(snapshot) { // a volume may return from the trash, with its snapshots
			return false
		}
	}
	return true
}

// hasCounterpart reports whether a checkpoint is the original or the copy of one that belongs to a VM.
func (m *Manager) hasCounterpart(c listed, about *checkpoint.About) bool {
	vms := m.env.VMs
	// The VM may have yet another name by now.
	candidates, users := append(m.renamedTo(c, about), about.Renamed.From), vms.VolumeUsers()
	for volume := range about.Volumes {
		candidates = append(candidates, users[volume]...)
	}
	return slices.ContainsFunc(candidates, func(vm string) bool {
		if r := about.Renamed; r.From == vm && r.Node != vms.HA().Self() { // only that node knows whether its rename is over
			return false
		}
		s, err := m.find(vm, c.name)
		return err == nil && !s.foreign && s.about != nil && s.volume != c.full() && s.Made.Equal(about.Made)
	})
}

// renamedTo returns the VMs for which this node has copied a checkpoint. They may have other volumes by now.
func (m *Manager) renamedTo(c listed, about *checkpoint.About) (vms []string) {
	want := checkpoint.Rename{From: about.VM, Node: m.env.VMs.HA().Self()}
	if about.Node != "" && about.Node != want.Node { // spares a search for each snapshot of other nodes' local VMs
		return nil
	}
	for _, o := range m.checkpoints() {
		if o.name != c.name || o.pool.Name != c.pool.Name || m.unreachable(o) {
			continue
		}
		if other, err := m.header(o.pool, o.full(), o.Name); err == nil && other.Renamed == want && maps.Equal(other.Volumes, about.Volumes) {
			vms = append(vms, other.VM)
		}
	}
	return vms
}

// deleteCopies deletes what interrupted renames have left of a checkpoint that is about to be deleted. It fails
// if the cluster does not answer, since nothing would identify a copy afterwards. A copy that cannot be deleted
// for another reason stays in the list of volumes.
func (m *Manager) deleteCopies(full string, about *checkpoint.About) error {
	if about.IsID && m.env.VMs.HasIDs() { // its VM is renamed without copies
		return nil
	}
	_, name, _ := cutCheckpoint(full)
	for _, c := range m.checkpoints() {
		if c.name != name || c.full() == full {
			continue
		}
		if _, err := m.env.VMs.Identity(c.vm); err == nil {
			continue
		}
		other, err := m.header(c.pool, c.full(), c.Name)
		if err == nil && other.Made.Equal(about.Made) && maps.Equal(other.Volumes, about.Volumes) {
			m.forgetHeader(c.full())
			err = c.pool.Delete(c.Name)
		} else if m.unreachable(c) { // it may be of any node's VM, and its array must not hold up this deletion
			continue
		}
		if errors.Is(err, clusterpool.ErrUnavailable) {
			return err
		}
	}
	return nil
}

// isLeftover reports whether an interrupted Rename has left a checkpoint behind: no VM of its name has
// its volumes, and one under another VM's name has the same snapshots of disks, which therefore must stay.
func (m *Manager) isLeftover(p storage.Store, full string, about *checkpoint.About) bool {
	if o, err := m.owner(about.VM); err == nil && o.hasIdentityOf(about) && o.hasVolumeOf(about) {
		return false
	}
	poolName, volume, _ := strings.Cut(full, "/")
	_, name, _ := strings.Cut(volume, "@")
	return slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool {
		if v.Name == volume || !strings.HasSuffix(v.Name, "@"+name) {
			return false
		}
		other, err := m.header(p, poolName+"/"+v.Name, v.Name)
		return err == nil && maps.Equal(other.Volumes, about.Volumes)
	})
}

// copyCheckpoint returns the POOL/NAME of the copy.
func (m *Manager) copyCheckpoint(ctx context.Context, s *Snapshot, to string) (string, error) {
	p, volume, err := m.env.Pools.Volume(s.volume)
	if err != nil {
		return "", err
	}
	d, err := p.Volume(volume)
	if err != nil {
		return "", err
	}
	defer d.Close()
	from, err := checkpoint.Open(d)
	if err != nil {
		return "", err
	}
	about := from.About
	text, err := m.env.VMs.Renamed([]byte(about.Definition), to)
	if err != nil {
		return "", err
	}
	about.Renamed = checkpoint.Rename{From: about.VM, Node: m.env.VMs.HA().Self()}
	about.VM, about.Definition = to, string(text)
	in, _, _ := strings.Cut(s.volume, "/")
	home := m.homeFor(storage.NamedStore{Name: in, Store: p}, []string{s.volume})
	name, err := m.keep(in, home, checkpointName(to, s.Name), about.Size(), func(d block.Disk) (err error) {
		var state []byte
		f := checkpoint.New(d, about)
		if about.Memory > 0 {
			if state, err = from.Restore(f, func(uint64) error { return ctx.Err() }); err != nil {
				return err
			}
		}
		return f.Finish(state)
	})
	return in + "/" + name, err
}
