package define

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/internal/plural"
	"ringo/internal/vmid"
)

// DeleteWithDisks deletes a stopped VM, and moves the volumes that only it writes to into the trash.
func (s *Editor) DeleteWithDisks(ctx context.Context, name string, o v1.DeleteWithDisks, pre version.Precondition) (all []v1.DeletedVolume, err error) {
	defer s.Locks.VM(name)()
	v, err := s.lookupStopped(name, pre)
	if err = cmp.Or(s.Node.VMs.CheckDeletable(name, "delete it"), err); err != nil {
		return nil, err
	}
	d, err := s.Node.VMs.Validate(name, v.Text)
	if err != nil {
		return nil, err
	}
	snapshots, err := s.Node.Snapshots.List(name)
	if err != nil {
		return nil, err
	}
	if s.sharesSnapshots(v) {
		snapshots = nil
	} else if n := s.Node.Snapshots.Count(name); n > 0 && !o.Snapshots {
		return nil, errcode.Conflict.Suggest(fmt.Sprintf("the VM %s has %s, which the trash does not keep", name, plural.Of(n, "snapshot")),
			remedy.DeleteSnapshotsFirst)
	}
	for _, volume := range slices.Compact(slices.Sorted(slices.Values(d.Volumes()))) {
		kept := s.whyKept(ctx, d, volume)
		all = append(all, v1.DeletedVolume{Name: volume, Kept: kept, ForGood: kept == "" && s.Node.Pools.IsHalfFilled(volume)})
	}
	if o.DryRun {
		return all, nil
	}
	if err := checkNoTPM(v, o.DiscardTPM); err != nil {
		return nil, err
	}
	defer s.Events.Changed("volumes")
	for _, x := range snapshots {
		if err := s.Node.Snapshots.Delete(name, x.Name); err != nil {
			return nil, err
		}
	}
	if err := s.deleteVM(ctx, v); err != nil {
		return nil, err
	}
	s.removeForwards(ctx, v)
	for i := range all {
		if v := &all[i]; v.Kept == "" {
			v.Kept = fault.Summary(s.Volumes.Delete(v.Name, nil))
			v.ForGood = v.ForGood && v.Kept == ""
		}
	}
	return all, nil
}

// sharesSnapshots reports whether another node has taken a VM over, and may have its disks. The snapshots have the ID of
// both copies, and stay with the other one.
func (s *Editor) sharesSnapshots(v *vms.Stored) bool {
	if s.Node.VMs.TakenBy(vmid.ID(v.ID)) == "" || v.Parsed == nil {
		return false
	}
	return slices.ContainsFunc(v.Parsed.Disks, func(k bundle.Disk) bool { return !k.ReadOnly && s.Node.VMs.InClusterPool(k) })
}

// whyKept returns why a volume outlives its VM; empty if it does not.
func (s *Editor) whyKept(ctx context.Context, d *bundle.VM, volume string) string {
	if !slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool { return k.Volume == volume && !k.ReadOnly }) {
		return "the VM only reads it"
	}
	v, err := s.Volumes.Details(volume)
	if err != nil {
		return fault.Summary(err)
	}
	if v.Template && !d.Template {
		return "it is a template"
	}
	if clones := s.Node.Pools.LinkedClones(volume); len(clones) > 0 {
		return "its linked clones need it: " + strings.Join(clones, ", ")
	}
	users, err := s.Node.VMs.OtherUsers(ctx, d.Name, []string{volume})
	switch {
	case len(users[volume]) > 0:
		return "the VM " + strings.Join(users[volume], ", ") + " uses it"
	case err != nil:
		return advice.Text(err)
	}
	return ""
}
