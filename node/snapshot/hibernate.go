package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/hv"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/node/vm"
	"ringo/storage/checkpoint"
)

// A hibernated VM has the snapshot v1.SavedState, with memory. That snapshot is deleted before the guest runs on, so a
// state is never resumed twice. Its snapshots of the disks show whether something else has written to the disks
// meanwhile. docs/internals/hibernation.md has the steps and the failure cases.

// Hibernation hibernates VMs and resumes them. Any goroutine may use it.
type Hibernation struct {
	env       *Env
	snapshots *Manager
}

// NewHibernation returns the Hibernation that keeps its saved states among the snapshots of m.
func NewHibernation(m *Manager) *Hibernation { return &Hibernation{env: &m.env, snapshots: m} }

// Hibernate saves the memory and devices of a VM that is on, and powers it off.
func (h *Hibernation) Hibernate(ctx context.Context, v *vm.VM, o Options) error {
	if err := h.CheckHibernate(v); err != nil {
		return err
	}
	for _, k := range v.Definition().Disks { // a node that has failed may have left some, which Tidy has not seen yet
		if k.Volume == "" || k.ReadOnly {
			continue
		}
		if err := h.CheckNotSaved(k.Volume, "hibernate with its volume "+k.Volume); err != nil {
			return err
		}
		if err := h.env.Pools.DeleteVolumes([]string{k.Volume + "@" + v1.SavedState}); err != nil {
			return err
		}
	}
	o.own = true
	o.hibernate = true
	o.whole = true
	o.DisksOnly = false
	o.Notes = "its next start resumes from this"
	err := h.snapshots.take(ctx, v, v1.SavedState, o)
	if err == nil || !vm.IsOn(v.Machine().State()) {
		return err
	}
	if left := h.snapshots.Delete(v.Name(), v1.SavedState); !errors.Is(left, ErrNotFound) { // the guest has run on
		err = errors.Join(err, left)
	}
	return err
}

// CheckHibernate returns the error with which Hibernate would fail at once, or nil.
func (h *Hibernation) CheckHibernate(v *vm.VM) error {
	d := v.Definition()
	switch err := vm.CheckSavable(d); {
	case err != nil:
		return fmt.Errorf("VM %s cannot hibernate: %w", d.Name, err)
	case d.FaultTolerant && v.IsHA(): // a takeover would outdate the saved state
		return errcode.Conflict.Suggest("the VM "+d.Name+" cannot hibernate: it is fault-tolerant", remedy.EndFaultTolerance.For(d.Name))
	case slices.ContainsFunc(d.Disks, isWritableImage): // closing it writes to its volume
		return errcode.Conflict.Suggest("the VM "+d.Name+" cannot hibernate: it writes to a qcow2 image in a volume", remedy.ConvertDisk)
	case slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool { return k.NeedsPowerOff() }):
		return errcode.Conflict.New("the VM "+d.Name+" cannot hibernate: it writes to a LUN or a disk of the machine, whose changes would go unnoticed", "move that disk to a volume")
	case len(h.snapshots.savedStatesUnder(d.Name)) > 0:
		return errcode.Conflict.New("a pool has a saved state of a VM "+d.Name+" already", "look at the list of snapshots, or of volumes")
	}
	return cmp.Or(v.Busy(), checkDisks(d), checkName(v1.SavedState, maxNameOf(d), true))
}

func isWritableImage(k bundle.Disk) bool {
	return k.Volume != "" && k.Format == bundle.FormatQcow2 && !k.ReadOnly
}

// checkHibernation refuses a planned hibernation from which the VM could not resume.
func (t *taking) checkHibernation() error {
	switch {
	case !vm.IsOn(t.vm.Machine().State()):
		return fmt.Errorf("VM %s: %w: it is off", t.about.VM, hv.ErrState)
	case t.vm.IsHA() && t.manager.env.Pools.ClusterPool(t.home.Name) == nil:
		return errcode.Conflict.Suggest("the HA VM "+t.about.VM+" needs a cluster pool for its memory", remedy.CreateClusterPool)
	}
	return nil
}

// IsHibernated implements vm.SavedStates.
func (h *Hibernation) IsHibernated(vm string) bool { return len(h.snapshots.savedStatesOf(vm)) > 0 }

// CheckProtect refuses HA for a VM whose saved state only this node can read. The VM would boot on another node, and
// then resume the stale state when it returns here.
func (h *Hibernation) CheckProtect(name string) error {
	if slices.ContainsFunc(h.snapshots.savedStatesOf(name), func(p storage.NamedStore) bool { return h.env.Pools.ClusterPool(p.Name) == nil }) {
		return vm.ErrHibernated(name, "turn HA on while its memory is in a local pool")
	}
	return nil
}

// Discard deletes the saved state of a VM, so that its next start is a boot as after a power cut.
func (h *Hibernation) Discard(vm string) error {
	defer h.env.VMs.Notify()
	err := h.snapshots.Delete(vm, v1.SavedState)
	if errors.Is(err, ErrNotFound) {
		return errcode.Conflict.New("the VM "+vm+" is not hibernated", "")
	}
	return err
}

// ResumeHibernated implements vm.SavedStates.
func (h *Hibernation) ResumeHibernated(v *vm.VM) (resumed bool, err error) {
	defer h.snapshots.jobs.begin(v.Name())()
	s, err := h.snapshots.find(v.Name(), v1.SavedState)
	switch {
	case errors.Is(err, ErrNotFound): // the saved state belongs to another VM of this name
		return false, nil
	case err != nil:
		return false, err
	case s.about != nil && (s.foreign || s.partial):
		v.Log().Logf(log.LevelWarn, "VM %s: boots anew: its saved state is of an earlier VM, or a failure has left only a part of it", v.Name())
		return false, h.snapshots.Delete(v.Name(), v1.SavedState)
	case s.Problem != "":
		err = errcode.Conflict.Suggest(s.Problem, remedy.DiscardSavedState.For(v.Name()))
	default:
		s.about = h.snapshots.as(v.Name(), s.about)
		err = h.resume(v, s)
	}
	if err != nil {
		return false, fmt.Errorf("VM %s cannot resume from hibernation: %w", v.Name(), err)
	}
	v.Log().Logf(log.LevelInfo, "VM %s: has resumed from hibernation", v.Name())
	if !v.Agent().SetClock() {
		v.Log().Logf(log.LevelInfo, "VM %s: has no guest agent that would set its clock", v.Name())
	}
	return true, nil
}

func (h *Hibernation) resume(v *vm.VM, s *Snapshot) error {
	if err := errors.Join(h.snapshots.checkFiles(s.about), h.snapshots.checkNesting(s.about)); err != nil {
		return err
	}
	if err := restoreCPU(v, s.about); err != nil {
		return err
	}
	in, err := v.ReceiveSavedState([]byte(s.about.Definition), s.about.Nested)
	if err != nil {
		return err
	}
	if err = h.checkUnchanged(s.about); err == nil { // the VM has its volumes now, so they stay as they are
		err = h.load(in, s.volume)
	}
	if err == nil {
		err = h.env.VMs.Open()
	}
	if err == nil {
		err = h.snapshots.remove(s.volume)
	}
	if err == nil {
		err = in.Activate(true)
	}
	if err != nil {
		err = errors.Join(err, in.Cancel())
		in.End()
	}
	return err
}

// load restores a VM's memory and devices from a checkpoint.
func (h *Hibernation) load(in *vm.Incoming, full string) error {
	p, volume, err := h.env.Pools.Volume(full)
	if err != nil {
		return err
	}
	d, err := p.Volume(volume)
	if err != nil {
		return err
	}
	defer d.Close()
	f, err := checkpoint.Open(d)
	if err != nil {
		return err
	}
	release, err := h.snapshots.chargeState(&f.About)
	if err != nil {
		return err
	}
	defer release()
	state, err := f.Restore(in, func(uint64) error { return h.env.VMs.Open() })
	if err != nil {
		return err
	}
	return in.State(state)
}

// checkUnchanged fails if a volume differs from its snapshot in a saved state. The guest's caches would corrupt it.
func (h *Hibernation) checkUnchanged(a *checkpoint.About) error {
	for _, volume := range slices.Sorted(maps.Keys(a.Volumes)) {
		switch changed, err := h.differs(volume, a.Volumes[volume]); {
		case err != nil:
			return err
		case changed:
			return errcode.Conflict.Suggest("its volume "+volume+" was changed meanwhile",
				remedy.RevertOrDiscardSavedState.ForItem(a.VM, v1.SavedState))
		}
	}
	return nil
}

// differs compares a volume with a snapshot of it, without reading their data. It stores nothing, so it works in a full pool.
func (h *Hibernation) differs(full, snapshot string) (bool, error) {
	p, volume, err := h.env.Pools.Volume(full)
	if err != nil {
		return false, err
	}
	_, base, _ := strings.Cut(snapshot, "/")
	changes, err := p.Compare(base, volume)
	if err != nil {
		return false, err
	}
	defer changes.Close()
	was, _ := p.Stat(base)
	is, _ := p.Stat(volume)
	_, n := changes.Next(0)
	return n != 0 || was.Size != is.Size, nil
}

// CheckNotSaved refuses an operation on a volume that the saved state of a hibernated VM depends on.
func (h *Hibernation) CheckNotSaved(full, operation string) error {
	p, volume, err := h.env.Pools.Volume(full)
	if err != nil || !p.Has(volume+"@"+v1.SavedState) {
		return nil // the operation reports the error
	}
	for _, c := range h.snapshots.checkpoints() {
		if c.name != v1.SavedState {
			continue
		}
		if a, err := h.snapshots.header(c.pool, c.full(), c.Name); err == nil && a.Volumes[full] != "" {
			return vm.ErrHibernated(c.vm, operation)
		}
	}
	return nil
}
