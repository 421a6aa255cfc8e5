package define

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/control/vm/vms"
)

// follower is a VM that refers to a renamed volume. text is its definition with the new name.
type follower struct {
	*vms.Stored
	text []byte
}

// RenameVolume renames a volume within its pool, and updates the definitions of the VMs that use it, which must be
// stopped. If a failure leaves the volume renamed but a VM unchanged, repeating the request completes the rename.
func (s *Editor) RenameVolume(ctx context.Context, full, to string, pre version.Precondition) (r v1.RenamedVolume, err error) {
	r.Name = s.interruptedRename(full, to)
	resumed := r.Name != ""
	if !resumed {
		if r.Name, err = s.Volumes.CheckRename(full, to, pre); err != nil {
			return r, err
		}
	}
	remote, err := s.Node.VMs.RemoteUsers(ctx, []string{full})
	if len(remote[full]) > 0 {
		_, node, _ := strings.Cut(remote[full][0], " on ")
		return r, errcode.Conflict.Suggest("the VM "+strings.Join(remote[full], ", ")+" names the volume "+full, remedy.RenameOnOtherNode.For(node))
	} else if err != nil {
		return r, err
	}
	var followers []follower
	for _, name := range slices.Compact(slices.Sorted(slices.Values(s.Node.VMs.VolumeUsers()[full]))) {
		defer s.Locks.VM(name)()
		f, err := s.planFollower(ctx, name, full, r.Name, resumed)
		if err != nil {
			return r, err
		}
		followers, r.Notes = append(followers, f), append(r.Notes, "the VM "+name+" has the new name of the volume")
	}
	defer s.Events.Changed("volumes")
	if resumed {
		return r, s.follow(ctx, followers, full, r.Name)
	}
	rebased, err := s.Node.Snapshots.ReleaseVolume(full)
	for _, name := range rebased {
		r.Notes = append(r.Notes, "the next backup of the VM "+name+" reads its whole disks")
	}
	if err == nil {
		err = s.Volumes.Rename(full, r.Name)
	}
	if err != nil {
		return r, err
	}
	return r, s.follow(ctx, followers, full, r.Name)
}

// interruptedRename detects a rename from full to to that was interrupted: the new volume exists, the old one is
// gone, and VMs still refer to it. It returns the new name as POOL/NAME, or else "".
func (s *Editor) interruptedRename(full, to string) string {
	in, _, _ := strings.Cut(full, "/")
	to = in + "/" + strings.TrimPrefix(to, in+"/")
	if v, err := s.Volumes.Find(to); err != nil || v.Snapshot || s.Volumes.Vacant(full) != nil || len(s.Node.VMs.VolumeUsers()[full]) == 0 {
		return ""
	}
	return to
}

func (s *Editor) planFollower(ctx context.Context, name, from, to string, resumed bool) (follower, error) {
	v, err := s.lookupStopped(name, nil)
	if err != nil {
		return follower{}, err
	}
	f := follower{Stored: v}
	last, err := s.parseAs(name, v.Text)
	if err == nil {
		f.text, err = edited(v.Text, renamedIn(last.vm, from, to))
	}
	if err == nil {
		c := f.change()
		c.dryRun = true
		c.proven = !resumed // the volume with the new name might belong to another VM
		_, err = s.save(ctx, c)
	}
	return f, fault.WithoutLines(err, nil)
}

func (f follower) change() change {
	return change{name: f.Name, text: f.text, last: f.Stored, proven: true, sameDisks: true}
}

// renamedIn returns the edits that replace the volume from with to throughout a
// definition.
func renamedIn(d *bundle.VM, from, to string) (edits []v1.Edit) {
	for i, k := range d.Disks {
		if k.Volume != from {
			continue
		}
		edits = append(edits, setKey(fmt.Sprintf("disks[%d].volume", i), to))
		if k.Serial == "" && k.Bus.TakesSerialOfBackend() { // the serial defaults to the volume's name, and guests mount by it
			edits = append(edits, setKey(fmt.Sprintf("disks[%d].serial", i), bundle.SerialOfVolume(from)))
		}
	}
	for i, c := range d.CDROMs {
		if c.Volume == from {
			edits = append(edits, setKey(fmt.Sprintf("cdroms[%d].volume", i), to))
		}
	}
	sources := map[string]string{"kernel": d.Kernel, "initrd": d.Initrd}
	for i, m := range d.Modules {
		sources[fmt.Sprintf("modules[%d].file", i)] = m.File
	}
	for key, source := range sources {
		if volume, ok := bundle.VolumeOf(source); ok && volume == from {
			edits = append(edits, setKey(key, strings.TrimSuffix(source, from)+to))
		}
	}
	return edits
}

// follow stores the followers' definitions after the volume has been renamed.
func (s *Editor) follow(ctx context.Context, followers []follower, from, to string) error {
	for _, f := range followers {
		if _, err := s.save(context.WithoutCancel(ctx), f.change()); err != nil {
			return errcode.Unavailable.New(fmt.Sprintf("the volume %s is %s now, but the VM %s may not have the new name: %s", from, to, f.Name, fault.Summary(err)), "repeat the rename")
		}
	}
	return nil
}
