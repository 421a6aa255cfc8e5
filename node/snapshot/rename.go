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
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// maxNames is how long the names of a VM and of its snapshot may be together.
const maxNames = 58

// CheckRename says why the snapshots of a VM cannot follow it to another name.
func (m *Manager) CheckRename(vm, to string) error {
	for _, p := range m.env.Pools.List() {
		if _, err := p.Use(); err != nil {
			return fmt.Errorf("VM %s may have snapshots in a pool that cannot be read: %w", vm, err)
		}
	}
	if m.MayExist(to) {
		return fmt.Errorf("%w: an earlier VM %[2]s has left snapshots; delete the volumes %[2]s@..., or choose another name", errdefs.ErrInUse, to)
	}
	all, err := m.List(vm)
	for _, s := range all {
		if len(to)+len(s.Name) > maxNames && !isBackup(s.Name) {
			return fmt.Errorf("%w: with its snapshot %s, the name of VM %s may have at most %d characters", errdefs.ErrInUse, s.Name, vm, maxNames-len(s.Name))
		}
	}
	return err
}

// Rename copies the checkpoints of a VM to another name, calls rename, and deletes the originals.
// So the VM has all its snapshots whenever the node may fail. Those of its volumes stay as they are.
func (m *Manager) Rename(ctx context.Context, vm, to string, rename func() error) error {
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
	if _, absent := m.env.VMs.Identity(to); err != nil && absent != nil {
		unused = copies
	} else if err != nil {
		return err // it is not certain which name stays
	}
	for _, volume := range append(originals, copies...) {
		m.forgetHeader(volume)
	}
	return errors.Join(err, m.env.Pools.DeleteVolumes(unused))
}

// isLeftover reports whether an interrupted Rename has left a checkpoint behind: it belongs to no
// VM, and one under another VM's name has the same snapshots of disks, which therefore must stay.
func (m *Manager) isLeftover(p storage.Store, full string, about *checkpoint.About) bool {
	if id, err := m.env.VMs.Identity(about.VM); err == nil && id == about.Identity {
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
	text, err := m.env.VMs.Renamed(about.VM, []byte(about.Definition), to)
	if err != nil {
		return "", err
	}
	about.VM, about.Definition = to, string(text)
	name := checkpointName(to, s.Name)
	return s.volume[:len(s.volume)-len(volume)] + name, p.Keep(name, about.Size(), func(d block.Disk) (err error) {
		var state []byte
		f := checkpoint.New(d, about)
		if about.Memory > 0 {
			if state, err = from.Restore(f, func(uint64) error { return ctx.Err() }); err != nil {
				return err
			}
		}
		return f.Finish(state)
	})
}
