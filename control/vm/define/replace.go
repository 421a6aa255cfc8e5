package define

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/vm/vms"
	"ringo/internal/plural"
	"ringo/node/vm"
)

// ErrReplaced marks a failure after which the VM may already use the restored volumes. The caller must not delete
// them.
var ErrReplaced = errors.New("the restored volumes stay")

// replaceVM gives a stopped VM the definition and NVRAM from a backup. Volumes that only the old definition writes
// to go to the trash, unless r.Keep lists them. The definition changes in one step, so after any failure the VM
// has either all its old disks or all the new ones. The caller holds the VM's lock.
func (s *Editor) replaceVM(ctx context.Context, r v1.RestoreVM, content []byte) (notes []string, err error) {
	last, err := s.lookupStopped(r.Name, nil)
	if err = cmp.Or(s.Node.VMs.CheckDeletable(r.Name, "replace it or its disks"), err); err != nil {
		return nil, err
	}
	if n := s.Node.Snapshots.Count(r.Name); n > 0 {
		return nil, errcode.Conflict.New(fmt.Sprintf("the VM %s has %s, which the trash does not keep", r.Name, plural.Of(n, "snapshot")), "delete its snapshots, or restore under another name")
	}
	if err := checkTPMStays(last, r, content); err != nil && !r.DisksOnly {
		return nil, err
	}
	if err := s.checkFitsTrash(last, r); err != nil {
		return nil, err
	}
	if r.Check {
		if err = s.checkRestore(r); err == nil {
			err = last.Store.Check([]byte(r.Text))
		}
		return nil, err
	}
	old, err := s.Node.VMs.Validate(r.Name, last.Text)
	if err != nil {
		return nil, err
	}
	next, err := s.Node.VMs.Validate(r.Name, []byte(r.Text))
	if err != nil {
		return nil, err
	}
	bases, _ := s.Node.Snapshots.List(r.Name)
	for _, base := range bases {
		if err := s.Snapshots.Delete(r.Name, base.Name); err != nil {
			return nil, err
		}
	}
	if _, err := s.save(ctx, change{name: r.Name, text: []byte(r.Text), last: last, proven: true}); err != nil {
		if last.Protected { // the cluster may still commit the change
			err = fmt.Errorf("%w; %w", err, ErrReplaced)
		}
		return nil, err
	}
	if !r.DisksOnly {
		if err := s.replaceNVRAM(last, content); err != nil {
			return nil, fmt.Errorf("the VM %s has the disks of the backup, but not its UEFI variables and TPM: %w; %w", r.Name, err, ErrReplaced)
		}
	}
	for _, volume := range slices.Compact(slices.Sorted(slices.Values(old.Volumes()))) {
		if slices.Contains(next.Volumes(), volume) {
			continue
		} else if slices.Contains(r.Keep, volume) {
			notes = append(notes, backup.NotReplaced(volume))
			continue
		}
		why := s.whyKept(ctx, old, volume)
		if why == "" {
			why = fault.Summary(s.Volumes.Delete(volume, nil))
		}
		if why == "" {
			notes = append(notes, "the volume "+volume+" is in the trash")
		} else {
			notes = append(notes, "the volume "+volume+" stays: "+why)
		}
	}
	return notes, nil
}

// checkFitsTrash refuses to replace a half-filled volume. The trash does not take one, so whatever its guest has written
// would be lost without a question.
func (s *Editor) checkFitsTrash(last *vms.Stored, r v1.RestoreVM) error {
	b := s.Node.Config.Bundle()
	old, next := b.SkimVM(last.Text), b.SkimVM([]byte(r.Text))
	if old == nil || next == nil { // their validation reports that
		return nil
	}
	for _, volume := range old.Volumes() {
		if s.Node.Pools.IsHalfFilled(volume) && !slices.Contains(next.Volumes(), volume) && !slices.Contains(r.Keep, volume) {
			return errcode.Conflict.New("the volume "+volume+" is still being restored from a backup, so the trash cannot keep it",
				"wait for the end of that restore, or delete the VM with its disks first")
		}
	}
	return nil
}

func (s *Editor) replaceNVRAM(last *vms.Stored, content []byte) error {
	if content == nil && last.Here == nil { // then it need not come to this node
		if old, err := last.Store.NVRAM(); err == nil && len(old) == 0 {
			return nil
		}
	}
	v, unpin, err := s.Node.VMs.Pin(last.Name)
	if err != nil {
		return err
	}
	defer unpin()
	return setNVRAM(v, content)
}

// setNVRAM stores the NVRAM of a stopped VM. UEFI variables that are too large to be stored are a problem
// of the VM, as they were of the original.
func setNVRAM(v *vm.VM, content []byte) error {
	if err := v.NVRAM().Set(content); err != nil {
		return err
	}
	if p := v.NVRAM().Problem(); p != nil && !errors.Is(p, vm.ErrNVRAMSize) {
		return fmt.Errorf("VM %s %w", v.Name(), p)
	}
	return nil
}
