package snapshot

import (
	"context"
	"errors"
	"fmt"
	"strings"

	v1 "ringo/api/v1"
	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/node/vm"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// Revert gives a VM the definition, the disks and, if it has that, the memory of a snapshot. The
// VM's current state is lost, and the snapshot stays.
func (m *Manager) Revert(ctx context.Context, vmName, name string, progress func(n uint64)) error {
	s, err := m.find(vmName, name)
	if err != nil {
		return err
	}
	if s.foreign {
		return errForeign(vmName, name)
	}
	if isBackup(name) {
		return fmt.Errorf("VM %s: snapshot %s is %w as the base of a backup, and may lack disks; restore that backup instead", vmName, name, errdefs.ErrInUse)
	}
	p, volume, err := m.env.Pools.Volume(s.volume)
	if err != nil {
		return err
	}
	d, err := p.Volume(volume)
	if err != nil {
		return err
	}
	defer d.Close()
	f, err := checkpoint.Open(d)
	if err == nil {
		err = m.checkRevert(&f.About)
	}
	var v *vm.VM
	if err == nil {
		var unpin func()
		if v, unpin, err = m.env.VMs.Pin(vmName); err == nil {
			defer unpin()
			err = m.revertDisks(v, &f.About)
		}
	}
	if err == nil && f.About.Memory > 0 {
		err = restoreMemory(ctx, v, f, progress)
	}
	if err != nil {
		return fmt.Errorf("VM %s: revert to snapshot %s: %w", vmName, name, err)
	}
	v.Log().Logf(log.LevelInfo, "VM %s: was reverted to snapshot %s", vmName, name)
	if f.About.Memory > 0 && !v.SetClock() {
		v.Log().Logf(log.LevelWarn, "VM %s: %s", vmName, v1.ClockAfterRevert)
	}
	return nil
}

// checkRevert finds what would make a revert fail, before anything is changed.
func (m *Manager) checkRevert(a *checkpoint.About) error {
	for name, want := range a.Files {
		if sum, ok := m.env.Config.FileChecksum(name); !ok {
			return fmt.Errorf("the node's bundle lacks the file %s", name)
		} else if sum != want && a.Memory > 0 {
			return fmt.Errorf("the file %s of the node's bundle is not the one that it ran with", name)
		}
	}
	if _, err := m.env.VMs.Validate(a.VM, []byte(a.Definition)); err != nil {
		return err
	}
	have := map[string]bool{}
	for _, p := range m.env.Pools.Stores() {
		for _, v := range p.Volumes() {
			have[p.Name+"/"+v.Name] = true
		}
	}
	users := m.env.VMs.VolumeUsers()
	for volume, snapshot := range a.Volumes {
		for _, other := range users[volume] {
			if other != a.VM {
				return fmt.Errorf("%w: it would overwrite the volume %s, which VM %s has now; take the volume from that VM first", errdefs.ErrInUse, volume, other)
			}
		}
		for _, name := range []string{volume, snapshot} {
			if !have[name] {
				return fmt.Errorf("the volume %s is not there any more", name)
			}
		}
	}
	return nil
}

// revertDisks stops the VM, and reverts its definition, its volumes and its NVRAM.
func (m *Manager) revertDisks(v *vm.VM, a *checkpoint.About) error {
	if s := v.Machine().State(); vm.IsOn(s) || s == hv.StateCrashed {
		if err := v.Stop(); err != nil && vm.IsOn(v.Machine().State()) {
			return err
		}
	}
	if text, _, err := m.env.VMs.Text(a.VM); err != nil || string(text) != a.Definition || v.IsHA() {
		if err := m.env.Editor.Revert(v, []byte(a.Definition)); err != nil {
			return err
		}
	}
	release, err := v.Hold()
	if err != nil {
		return err
	}
	defer release()
	pairs := map[storage.Store][]pool.Pair{}
	for volume, snapshot := range a.Volumes {
		p, name, err := m.env.Pools.Volume(volume)
		if err != nil {
			return err
		}
		_, of, _ := strings.Cut(snapshot, "/")
		pairs[p] = append(pairs[p], pool.Pair{Volume: name, Snapshot: of})
	}
	for p, list := range pairs {
		if err := p.Revert(list...); err != nil {
			return err
		}
	}
	return v.NVRAM().SetCopy(a.NVRAM)
}

// restoreMemory resumes the VM from a checkpoint. After an error the VM is stopped.
func restoreMemory(ctx context.Context, v *vm.VM, f *checkpoint.File, progress func(n uint64)) error {
	in, err := v.Arrive()
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = in.Cancel() }) // a dynamic VM may be waiting for frames
	state, err := f.Restore(in, func(n uint64) error {
		progress(n)
		return ctx.Err()
	})
	if !stop() {
		err = ctx.Err()
	}
	if err == nil {
		err = in.State(state)
	}
	if err == nil {
		err = in.NewGeneration()
	}
	if err == nil {
		err = in.Activate(f.Ran)
	}
	if err != nil {
		err = errors.Join(err, in.Cancel())
		in.End()
	}
	return err
}
