package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/memory/budget"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// ErrStopped means that a VM was stopped while a snapshot's memory was being restored.
var ErrStopped = errcode.Conflict.New("the VM was stopped meanwhile; it has the snapshot's disks, but not its memory", "start it, or revert again")

// ordinaryState is the length of a state that the charge of its task covers.
const ordinaryState = 2 << 20

// Revert gives a VM the definition, the disks and, if it has that, the memory of a snapshot. The
// VM's current state is lost, and the snapshot stays.
func (m *Manager) Revert(ctx context.Context, vmName, name string, progress func(n uint64)) error {
	return m.RevertKeys(ctx, vmName, name, nil, progress)
}

// RevertKeys is Revert, but takes only some keys of the definition from the snapshot, unless keys is nil. The caller has
// made sure that the VM has the snapshot's devices.
func (m *Manager) RevertKeys(ctx context.Context, vmName, name string, keys []string, progress func(n uint64)) error {
	defer m.jobs.begin(vmName)()
	s, err := m.findAfresh(vmName, name)
	if err != nil {
		return err
	}
	if s.foreign {
		return errForeign(vmName, name)
	}
	if isBackup(name) {
		return fmt.Errorf("VM %s: snapshot %s is %w as the base of a backup, and may lack disks; restore that backup instead", vmName, name, errdefs.ErrInUse)
	}
	if name != v1.SavedState && len(m.savedStatesOf(vmName)) > 0 {
		return vm.ErrHibernated(vmName, "revert to "+m.shown(vmName, name))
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
		f.About = *m.as(vmName, &f.About)
		err = m.limitToKeys(&f.About, keys)
	}
	if err == nil {
		err = m.checkRevert(ctx, s, &f.About)
	}
	release := func() {}
	if err == nil {
		release, err = m.chargeState(&f.About)
	}
	defer release()
	var v *vm.VM
	if err == nil {
		var unpin func()
		if v, unpin, err = m.env.VMs.Pin(vmName); err == nil {
			defer unpin()
			v.SetReverting(true)
			defer v.SetReverting(false)
			err = m.revertDisks(v, &f.About)
		}
	}
	withMemory := err == nil && f.About.Memory > 0 && name != v1.SavedState // a hibernated VM stays so
	if withMemory {
		err = restoreMemory(ctx, v, f, progress)
	}
	if err != nil {
		return fmt.Errorf("VM %s: revert to snapshot %s: %w", vmName, m.shown(vmName, name), err)
	}
	v.Log().Logf(log.LevelInfo, "VM %s: was reverted to snapshot %s", vmName, m.shown(vmName, name))
	if withMemory && !v.Agent().SetClock() {
		v.Log().Logf(log.LevelWarn, "VM %s: %s", vmName, v1.ClockAfterRevert)
	}
	return nil
}

// limitToKeys replaces a checkpoint's definition by the VM's present one, except for some keys. nil stands for all keys.
func (m *Manager) limitToKeys(a *checkpoint.About, keys []string) error {
	if keys == nil {
		return nil
	}
	var text []byte
	v, err := m.env.VMs.Find(a.VM)
	if err == nil {
		text, err = v.StoredText()
	} else if x, ok := m.env.VMs.HA().Lookup(a.VM); ok {
		text, err = x.Definition, nil
	}
	if err == nil {
		text, err = settings.CopyKeys(text, []byte(a.Definition), keys...)
	}
	a.Definition = string(text)
	return err
}

// Preview describes what a revert would give a VM.
type Preview struct {
	Definition *bundle.VM
	Volumes    map[string]string // the snapshot of each volume
	HasMemory  bool
}

// Preview returns what a revert would give a VM.
func (m *Manager) Preview(vmName, name string) (Preview, error) {
	a, err := m.usable(vmName, name)
	if err != nil {
		return Preview{}, err
	}
	d, err := m.env.VMs.Validate(vmName, []byte(a.Definition))
	return Preview{Definition: d, Volumes: a.Volumes, HasMemory: a.Memory > 0}, err
}

// chargeState takes host memory for a large state of a checkpoint. release is never nil.
func (m *Manager) chargeState(a *checkpoint.About) (release func(), err error) {
	cost := hv.StateCost(a.State)
	switch {
	case a.State <= ordinaryState:
	case m.env.Heap.TakeBlock(cost):
		return func() { m.env.Heap.Give(cost) }, nil
	default:
		err = fmt.Errorf("%w: its state needs %d MiB", budget.ErrExceeded, cost>>20)
	}
	return func() {}, err
}

// checkFiles fails if the node's bundle lacks a file that a snapshot needs.
func (m *Manager) checkFiles(a *checkpoint.About) error {
	for name, want := range a.Files {
		if sum, ok := m.env.Config.FileChecksum(name); !ok {
			return errcode.Conflict.Errorf("the node's bundle lacks the file %s", name)
		} else if sum != want && a.Memory > 0 {
			return errcode.Conflict.Errorf("the file %s of the node's bundle is not the one that it ran with", name)
		}
	}
	return nil
}

// checkNesting fails if the node cannot continue the hypervisor in a snapshot's memory.
func (m *Manager) checkNesting(a *checkpoint.About) error {
	if err := m.env.VMs.CheckNesting(a.Nested, a.TSCHz); len(a.Nested) > 0 && err != nil {
		return errcode.Conflict.New(advice.Text(err), "")
	}
	return nil
}

// checkRevert is the precheck of a revert. It changes nothing.
func (m *Manager) checkRevert(ctx context.Context, s *Snapshot, a *checkpoint.About) error {
	if err := errors.Join(m.checkFiles(a), m.checkNesting(a)); err != nil {
		return err
	}
	then, err := m.env.VMs.Validate(a.VM, []byte(a.Definition))
	if now := m.env.VMs.Stored(a.VM); err == nil && now != nil {
		then = new(*then)
		then.DeleteProtection = now.DeleteProtection // a revert keeps it
		err = vm.CheckKeepsDisks(now, then)
		if err == nil && now.FaultTolerant {
			err = m.checkFaultTolerant(a)
		}
	}
	if err != nil {
		return err
	}
	if s.Problem != "" {
		return errcode.Conflict.New(s.Problem, "")
	}
	if v, err := m.env.VMs.Find(a.VM); err == nil {
		if err := m.env.VMs.CheckRedefine(v, []byte(a.Definition)); err != nil {
			return err
		}
	}
	return m.checkVolumes(ctx, a)
}

// checkFaultTolerant refuses a snapshot whose definition does not allow the VM to stay fault-tolerant.
func (m *Manager) checkFaultTolerant(a *checkpoint.About) error {
	text, err := settings.CopyKeys([]byte(a.Definition), []byte("fault-tolerant: true"), "fault-tolerant")
	if err == nil {
		_, err = m.env.VMs.Validate(a.VM, text)
	}
	return err
}

// checkVolumes refuses a revert that would overwrite the volume of another VM, or cannot have a volume.
func (m *Manager) checkVolumes(ctx context.Context, a *checkpoint.About) error {
	o, err := m.owner(a.VM)
	if err != nil {
		return err
	}
	key := ""
	if v, absent := m.env.VMs.Find(a.VM); absent == nil {
		key = v.Key()
	} else if x, ok := m.env.VMs.HA().Lookup(a.VM); ok {
		key = x.Key
	}
	volumes := slices.Sorted(maps.Keys(a.Volumes))
	users, unanswered := m.env.VMs.OtherUsers(ctx, a.VM, volumes)
	for _, volume := range volumes {
		if len(users[volume]) > 0 {
			return fmt.Errorf("%w: it would overwrite the volume %s, which VM %s has now; take the volume from that VM first", errdefs.ErrInUse, volume, users[volume][0])
		}
		p := m.env.Pools.SlabPool(volume)
		if p == nil {
			continue
		}
		if unanswered != nil && m.env.Pools.Local(volume) == nil && !slices.Contains(o.volumes, volume) {
			return fmt.Errorf("it would overwrite the volume %s, which this VM has given up and may be %w: %v", volume, errdefs.ErrInUse, unanswered)
		}
		_, name, _ := strings.Cut(volume, "/")
		if err := p.CheckRevert(name, key); err != nil {
			return err
		}
	}
	return nil
}

// revertDisks stops the VM, and reverts its definition, its volumes and its NVRAM. If no volume can be
// reverted after all, it gets its definition back.
func (m *Manager) revertDisks(v *vm.VM, a *checkpoint.About) error {
	if s := v.Machine().State(); vm.IsOn(s) || s == hv.StateCrashed {
		if err := v.Stop(); err != nil && vm.IsOn(v.Machine().State()) {
			return err
		}
	}
	last, err := v.StoredText()
	if err == nil {
		err = m.env.Editor.Revert(v, []byte(a.Definition))
	}
	if err != nil {
		return err
	}
	begun, err := m.revertVolumes(v, a)
	switch {
	case err == nil:
		return nil
	case begun:
		return fmt.Errorf("%w; some of its disks may be reverted, so repeat the revert", err)
	}
	return errors.Join(err, m.env.Editor.Revert(v, last))
}

// revertVolumes reverts the volumes and the NVRAM of a stopped VM. begun is false if nothing was changed.
func (m *Manager) revertVolumes(v *vm.VM, a *checkpoint.About) (begun bool, err error) {
	release, err := v.Hold(vm.Reverting)
	if err != nil {
		return false, err
	}
	defer release()
	pairs := map[storage.Store][]pool.Pair{}
	for volume, snapshot := range a.Volumes {
		p, name, err := m.env.Pools.Volume(volume)
		if err != nil {
			return false, err
		}
		_, of, _ := strings.Cut(snapshot, "/")
		pairs[p] = append(pairs[p], pool.Pair{Volume: name, Snapshot: of})
	}
	for p, list := range pairs {
		if err := p.Revert(list...); err != nil { // a pool takes all its volumes before it changes one
			return begun || !errors.Is(err, pool.ErrInUse) && !errors.Is(err, pool.ErrAbsent) && !errors.Is(err, block.ErrReadOnly), err
		}
		begun = true
	}
	return true, v.NVRAM().Revert(a.NVRAM)
}

// restoreCPU gives a stopped VM the CPU features of a checkpoint. HA may have been turned on or off since.
func restoreCPU(v *vm.VM, a *checkpoint.About) error {
	var cpu *cpuid.Baseline
	if json.Unmarshal(a.CPU, &cpu) != nil {
		return nil // the checkpoint records no CPU
	}
	return v.SetBaseline(cpu)
}

// restoreMemory resumes the VM from a checkpoint. After an error the VM is stopped.
func restoreMemory(ctx context.Context, v *vm.VM, f *checkpoint.File, progress func(n uint64)) error {
	if err := restoreCPU(v, &f.About); err != nil {
		return err
	}
	in, err := v.ReceiveMigration(f.About.Nested)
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
		stopped := ctx.Err() == nil && !vm.IsOn(v.Machine().State())
		err = errors.Join(err, in.Cancel())
		if stopped {
			err = ErrStopped
		}
		in.End()
	}
	return err
}
