package vsphere

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/config/vmware"
)

// Snapshot is a snapshot of a VM.
type Snapshot struct {
	Name string
	ref  ref
}

// snapshotsOf flattens trees of snapshots, parents first.
func snapshotsOf(trees []*element) (all []Snapshot) {
	for _, t := range trees {
		all = append(append(all, Snapshot{unescape(t.str("name")), t.ref("snapshot")}), snapshotsOf(t.all("childSnapshotList"))...)
	}
	return all
}

// runTask calls a method that starts a task, and waits for its result until ctx ends.
func (s *Session) runTask(ctx context.Context, this ref, method string, args ...arg) (*element, error) {
	// Do not cancel this request: when runTask returns, any task that it started must already be among the VM's
	// tasks.
	task, err := s.invoke(context.WithoutCancel(ctx), this, method, args...)
	for n := 0; err == nil; n++ {
		var p *element
		if p, err = s.retrieve(ctx, task.ref(), "info"); err != nil {
			break
		}
		switch info := p.get("info"); info.str("state") {
		case "success":
			return info.get("result"), nil
		case "error":
			return nil, s.newFault(info.get("error", "fault"), info.str("error", "localizedMessage"))
		}
		err = s.pause(ctx, n)
	}
	return nil, err
}

// TakeSnapshot takes a snapshot, which freezes the VM's disk files and directs its writes to new deltas. The
// snapshot has no memory, and does not quiesce the guest. It may exist even after an error.
func (s *Session) TakeSnapshot(ctx context.Context, e Entry, name, description string) (Snapshot, error) {
	made, err := s.runTask(ctx, e.ref, "CreateSnapshot_Task", value("name", name), value("description", description), value("memory", false), value("quiesce", false))
	if err != nil {
		return Snapshot{}, fmt.Errorf("the snapshot: %w", err)
	}
	return Snapshot{name, made.ref()}, nil
}

// RemoveSnapshots deletes the VM's snapshots whose names match. The VM's current state is not affected.
func (s *Session) RemoveSnapshots(ctx context.Context, e Entry, match func(name string) bool) error {
	var removed []Snapshot
	for n := 0; ; n++ {
		// Read the tasks before the snapshots, so that the snapshot of a task that has just ended is seen.
		busy, err := s.changesSnapshots(ctx, e)
		var p *element
		if err == nil {
			p, err = s.retrieve(ctx, e.ref, "snapshot")
		}
		all := snapshotsOf(p.get("snapshot").all("rootSnapshotList"))
		switch i := slices.IndexFunc(all, func(x Snapshot) bool { return match(x.Name) }); {
		case isFault(err, "ManagedObjectNotFound"):
			err = errors.New("the server no longer has the VM; if it has moved to another host or was registered anew, delete them there")
		case err != nil:
		case busy:
			err = s.pause(ctx, n)
		case i < 0:
			return nil
		case slices.Contains(removed, all[i]):
			err = fmt.Errorf("the snapshot %.80q is still there after its removal", all[i].Name)
		default:
			removed = append(removed, all[i])
			_, err = s.runTask(ctx, all[i].ref, "RemoveSnapshot_Task", value("removeChildren", false), value("consolidate", true))
		}
		if err != nil {
			return err
		}
	}
}

// CheckConsolidated fails if the VM still has the deltas of removed snapshots; vSphere reports such a removal as
// successful. It does not start a consolidation, because each failed one may add another delta.
func (s *Session) CheckConsolidated(ctx context.Context, e Entry) error {
	p, err := s.retrieve(ctx, e.ref, "runtime")
	if err == nil && p.is("runtime", "consolidationNeeded") {
		return errors.New("their deltas were not merged; choose Snapshots, Consolidate in vSphere")
	}
	return err
}

// changesSnapshots reports whether a task is making or removing a snapshot of the VM.
func (s *Session) changesSnapshots(ctx context.Context, e Entry) (bool, error) {
	p, err := s.retrieve(ctx, e.ref, "recentTask")
	for _, task := range p.get("recentTask").items() {
		t, err := s.retrieve(ctx, task.ref(), "info")
		if err != nil && !isFault(err, "ManagedObjectNotFound") {
			return false, err
		}
		if state := t.str("info", "state"); (state == "queued" || state == "running") && strings.Contains(strings.ToLower(t.str("info", "descriptionId")), "snapshot") {
			return true, nil
		}
	}
	return false, err
}

// FrozenDisk is a disk as it is in a snapshot.
type FrozenDisk struct {
	vmware.Drive
	key       int
	tracked   bool   // changed-block tracking is on
	exportKey string // the suffix of its device key in an export
}

// ReadSnapshot returns the disks of a snapshot, by slot. Removing an older snapshot changes their files, but not
// their content.
func (s *Session) ReadSnapshot(ctx context.Context, x Snapshot) (map[string]FrozenDisk, error) {
	p, err := s.retrieve(ctx, x.ref, "config")
	if isFault(err, "ManagedObjectNotFound") {
		err = errors.New("someone has removed it")
	}
	if err != nil {
		return nil, fmt.Errorf("the snapshot %s: %w", x.Name, err)
	}
	r, all := reader{devices: p.get("config", "hardware").all("device")}, map[string]FrozenDisk{}
	for _, d := range r.devices {
		if d.class == "VirtualDisk" {
			drive := r.diskOf(d)
			key := fmt.Sprintf("/%s%d:%d", r.device(d.str("controllerKey")).classOf(), drive.Bus, drive.Unit)
			all[drive.Slot()] = FrozenDisk{drive, d.number("key"), d.str("backing", "changeId") != "", key}
		}
	}
	return all, nil
}

// Allocated returns a function that finds the ranges of a disk that were ever written, using changed-block
// tracking. The function returns the first range that ends after an offset, and must be called with ascending
// offsets. If tracking is off or fails, as on many NFS datastores, it returns the whole rest of the disk.
func (s *Session) Allocated(ctx context.Context, e Entry, x Snapshot, d FrozenDisk) func(at uint64) (start, length uint64, err error) {
	var areas [][2]uint64 // start and end offsets
	known := uint64(0)    // the offset up to which the server has answered
	return func(at uint64) (uint64, uint64, error) {
		for {
			for len(areas) > 0 && areas[0][1] <= at {
				areas = areas[1:]
			}
			if len(areas) > 0 {
				return areas[0][0], areas[0][1] - areas[0][0], nil
			} else if known >= d.Capacity {
				return 0, 0, nil
			}
			areas, known = s.queryAreas(ctx, e, x, d, known)
			if ctx.Err() != nil {
				return 0, 0, ctx.Err()
			}
		}
	}
}

// queryAreas returns the next written ranges, starting at from, and the offset up to which that list is complete.
func (s *Session) queryAreas(ctx context.Context, e Entry, x Snapshot, d FrozenDisk, from uint64) (areas [][2]uint64, end uint64) {
	rest := [][2]uint64{{from, d.Capacity}}
	if !d.tracked {
		return rest, d.Capacity
	}
	info, err := s.invoke(ctx, e.ref, "QueryChangedDiskAreas", x.ref.as("snapshot"), value("deviceKey", d.key), value("startOffset", from), value("changeId", "*"))
	span := func(e *element, start string) (uint64, uint64) {
		first := uint64(max(0, e.number(start)))
		return first, first + uint64(max(0, e.number("length")))
	}
	first, end := span(info, "startOffset")
	if err != nil || first > from || end <= from {
		return rest, d.Capacity
	}
	for _, a := range info.all("changedArea") {
		start, stop := span(a, "start")
		if start < first || stop <= start || stop > end {
			return rest, d.Capacity
		}
		areas, first = append(areas, [2]uint64{start, stop}), stop
	}
	return areas, end
}
