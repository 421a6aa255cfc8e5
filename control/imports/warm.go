package imports

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringo/config/vmimport"
	"ringo/control/imports/vmsource"
	"ringo/control/imports/vsphere"
	"ringo/internal/limits"
	"ringo/internal/wait"
	"ringo/storage/diskimage"
)

const (
	// Passes run back to back until one copies at most smallPass bytes, or no fewer than the pass before it, or
	// until quickPasses have run.
	smallPass   = 64 << 20
	quickPasses = 5

	defaultSyncInterval = 15 * time.Minute
	// While the task waits for the user, it gives up after maxFailures consecutive server errors, with
	// failurePause between them.
	maxFailures  = 30
	failurePause = 20 * time.Second
)

// warm is the import of a running VM.
type warm struct {
	*job
	session *vsphere.Session
	entry   vsphere.Entry
	record  *record

	taken   int              // the number of snapshots taken
	copied  vsphere.Snapshot // the snapshot whose content the volumes now hold
	passes  int
	locked  bool // the host refuses to serve a snapshot's files while the VM runs
	volumes []*volume
}

func (j *job) runWarm(ctx context.Context) (err error) {
	w := &warm{job: j, session: j.source.server.Session, entry: j.source.server.Entry}
	if w.record, err = j.Snapshots.begin(ctx, j.user, *j.request.VSphere, w.entry); err != nil {
		return err
	}
	defer func() {
		j.source.CloseFiles() // a host cannot merge a delta into a file that it is sending
		j.setStep("removing the snapshots on vSphere")
		if left := j.Snapshots.end(w.record); left != nil {
			j.result = append(j.result, left.Error())
		}
	}()
	if w.copied, err = w.snapshot(ctx); err != nil {
		return err
	}
	frozen, err := w.openFirst(ctx)
	if err != nil {
		return err
	}
	w.passes = 1
	var summary string
	err = j.makeVolumes(ctx, "pass 1: copying the disks while the VM runs", func(all []*volume) (err error) {
		for _, v := range all {
			if isDisk(v.Volume) {
				w.volumes = append(w.volumes, v)
			}
		}
		if w.locked {
			err = w.copyExport(ctx, frozen)
		}
		if err == nil {
			err = w.follow(ctx)
		}
		if err == nil {
			summary, err = w.lastPass(ctx)
		}
		return err
	})
	if err != nil {
		return err
	}
	j.result = append(j.result, j.plan.Name+": "+summary)
	return j.define(ctx)
}

func (w *warm) snapshot(ctx context.Context) (vsphere.Snapshot, error) {
	w.setStep("taking a snapshot on vSphere")
	w.taken++
	return w.session.TakeSnapshot(ctx, w.entry, fmt.Sprint(w.record.prefix(), w.taken), "Ringo is importing this VM, and removes this snapshot afterwards.")
}

// openFirst opens the disks of the first snapshot, and stores their image chains in the plan. If the host locks
// the files, it sets w.locked instead.
func (w *warm) openFirst(ctx context.Context) (map[string]vsphere.FrozenDisk, error) {
	frozen, err := w.session.ReadSnapshot(ctx, w.copied)
	if err != nil {
		return nil, err
	}
	chains := map[int]diskimage.Chain{}
	for i, v := range w.plan.Volumes {
		if !isDisk(v) {
			continue
		}
		d := frozen[v.Slot]
		if d.Capacity != v.Capacity {
			return nil, errReconfigured
		}
		chain, err := w.source.server.Tree(ctx, d.Common()).OpenChain(d.Common().Path, diskimage.VMDK, "")
		if err == nil {
			_, err = chain.Head(512)
		}
		if err == nil && chain.Size() != d.Capacity {
			err = fmt.Errorf("its files have %d bytes, and the server says %d", chain.Size(), d.Capacity)
		}
		if w.locked = errors.Is(err, vsphere.ErrLocked); w.locked {
			return frozen, nil
		} else if err != nil {
			return nil, fmt.Errorf("the disk %s, %.200q: %w", v.Slot, d.File(), err)
		}
		if len(chain) == 1 { // only without deltas: tracking enabled on top of a snapshot misses the parent's blocks
			chain[0].Image = chain[0].Within(w.session.Allocated(ctx, w.entry, w.copied, d))
		}
		chains[i] = chain
	}
	for i, chain := range chains {
		w.plan.Volumes[i].Chain = chain
	}
	return frozen, nil
}

var errReconfigured = errors.New("a disk was added, removed or resized during the import")

// copyExport performs the first pass from an export of the snapshot. It is used if the host locks the snapshot's
// files.
func (w *warm) copyExport(ctx context.Context, frozen map[string]vsphere.FrozenDisk) error {
	explain := func(err error) error {
		return fmt.Errorf("the host locks the disks of the running VM, and the export of their snapshot has failed: %w; without --warm they are copied once it is off", err)
	}
	export, err := w.session.Export(ctx, w.copied)
	if err != nil {
		return explain(err)
	}
	defer export.Close()
	var total uint64
	for _, v := range w.volumes {
		total += v.Capacity
	}
	w.beginPass(total, "pass 1: copying an export of the disks while the VM runs")
	for _, v := range w.volumes {
		stream, err := export.Open(ctx, frozen[v.Slot])
		if err != nil {
			return explain(err)
		}
		before := w.done
		err = diskimage.ApplyStream(stream, v.Capacity, v)
		stream.Close()
		if err != nil {
			return v.explain(err)
		}
		w.done = before + v.Capacity
	}
	return nil
}

// follow runs passes while the VM is on. It then shuts the VM down, or waits for the user to do so.
func (w *warm) follow(ctx context.Context) error {
	for last := uint64(1 << 63); !w.locked && w.passes < quickPasses; {
		n, err := w.pass(ctx)
		if err != nil {
			return err
		} else if n <= smallPass || n >= last {
			break
		}
		last = n
	}
	if !w.request.Shutdown {
		return w.awaitOff(ctx)
	}
	// Check for new obstacles first, so that the VM is not shut down for an import that would fail.
	now, err := w.reload(ctx, func(vmimport.Drive, diskimage.Tree) (vmimport.Disk, error) { return vmimport.Disk{}, nil })
	if err == nil {
		err = w.check(w.plan)
	}
	if err == nil {
		_, err = w.session.ReadSnapshot(ctx, w.copied)
	}
	if err != nil || !now.Running {
		return err
	}
	return w.shutDown(ctx)
}

// awaitOff waits for the user to shut the guest down. Meanwhile it runs a pass at each sync interval.
func (w *warm) awaitOff(ctx context.Context) error {
	interval := cmp.Or(time.Duration(w.request.SyncInterval)*time.Second, defaultSyncInterval)
	for failures := 0; ; {
		w.setStep("ready: shut the guest on vSphere down to finish the import")
		waiting, cancel := context.WithTimeout(ctx, interval)
		err := w.session.AwaitOff(waiting, w.entry)
		due := waiting.Err() != nil
		cancel()
		switch {
		case err == nil || ctx.Err() != nil:
			return cmp.Or(ctx.Err(), err)
		case due && !w.locked:
			if _, err := w.pass(ctx); err != nil {
				return err
			}
			fallthrough
		case due:
			failures = 0
		default:
			failures++
			if failures == maxFailures || errors.Is(err, vsphere.ErrLogin) || !wait.Sleep(ctx, failurePause) {
				return err
			}
		}
	}
}

// changesOf opens the deltas that drive d has on top of over, a disk of the snapshot that was last copied.
func changesOf(d vmimport.Drive, over vsphere.FrozenDisk, open func(string, diskimage.Format, string) (diskimage.Chain, error)) (diskimage.Chain, error) {
	if over.Capacity != d.Capacity || d.Path == over.Common().Path { // with the same path, the disk is excluded from snapshots
		return nil, errReconfigured
	}
	chain, err := open(d.Path, diskimage.VMDK, over.Common().Path)
	if err == nil && chain.Size() != d.Capacity {
		err = errReconfigured
	}
	return chain, err
}

// pass takes a snapshot, copies the changes since the previous snapshot, and removes the previous one. It returns
// the number of bytes copied.
func (w *warm) pass(ctx context.Context) (uint64, error) {
	next, err := w.snapshot(ctx)
	if err != nil {
		return 0, err
	}
	from, errFrom := w.session.ReadSnapshot(ctx, w.copied)
	to, errTo := w.session.ReadSnapshot(ctx, next)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return 0, err
	}
	changes := map[string]diskimage.Chain{}
	for _, v := range w.volumes {
		d := to[v.Slot].Common()
		changes[v.Slot], err = changesOf(d, from[v.Slot], w.source.server.Tree(ctx, d).OpenChain)
		if w.locked = errors.Is(err, vsphere.ErrLocked); w.locked { // leave these changes to the last pass
			return 0, w.keepOnly(ctx, w.copied)
		} else if err != nil {
			return 0, v.explain(err)
		}
	}
	n, err := w.applyChanges(changes, "while the VM runs")
	if err != nil {
		return 0, err
	}
	w.copied = next
	return n, w.keepOnly(ctx, next)
}

func (w *warm) keepOnly(ctx context.Context, x vsphere.Snapshot) error {
	w.source.CloseFiles()
	w.setStep("removing a snapshot on vSphere")
	return w.session.RemoveSnapshots(ctx, w.entry, func(name string) bool { return strings.HasPrefix(name, w.record.prefix()) && name != x.Name })
}

func (w *warm) applyChanges(changes map[string]diskimage.Chain, when string) (n uint64, err error) {
	for _, chain := range changes {
		n += dataOf(chain)
	}
	w.passes++
	w.beginPass(n, "pass %d: copying %s of changes %s", w.passes, limits.FormatBytes(n), when)
	for _, v := range w.volumes {
		if err := v.apply(changes[v.Slot]); err != nil {
			return 0, v.explain(err)
		}
	}
	return n, nil
}

// reload reads the source VM again. It fails if the VM has a new obstacle, or its disks no longer match the ones
// being copied.
func (w *warm) reload(ctx context.Context, prepare vmsource.Prepare) (*vmsource.VM, error) {
	w.source.CloseFiles()
	now, err := vmsource.Load(ctx, w.source.Source, prepare, w.request.Skip)
	if err != nil {
		return nil, err
	}
	if len(now.Obstacles) > 0 {
		return nil, errors.New(now.Obstacles[0])
	}
	capacities := map[string]uint64{}
	for _, d := range now.Disks {
		capacities[d.Slot] = d.Capacity
	}
	for _, v := range w.volumes {
		if n, ok := capacities[v.Slot]; !ok || n != v.Capacity && now.Running {
			return nil, errReconfigured
		}
	}
	if len(now.Disks) != len(w.volumes) {
		return nil, errReconfigured
	}
	return now, nil
}

// lastPass copies the remaining changes once the VM is off, and checks that the VM did not change meanwhile. It
// returns a summary for the task's result.
func (w *warm) lastPass(ctx context.Context) (string, error) {
	began := time.Now()
	from, err := w.session.ReadSnapshot(ctx, w.copied)
	if err != nil {
		return "", err
	}
	changes := map[string]diskimage.Chain{}
	prepare := func(d vmimport.Drive, t diskimage.Tree) (disk vmimport.Disk, err error) {
		switch {
		case d.CD:
		case changes[d.Slot] == nil:
			changes[d.Slot], err = changesOf(d, from[d.Slot], t.OpenChain)
		default: // on the second reload, only note the versions of the files
			_, err = changesOf(d, from[d.Slot], t.Follow)
		}
		return disk, err
	}
	off, err := w.reload(ctx, prepare)
	if err != nil {
		return "", err
	} else if off.Running {
		return "", errors.New("it was started again")
	}
	n, err := w.applyChanges(changes, "after the shutdown")
	if err != nil {
		return "", err
	}
	now, err := w.reload(ctx, prepare)
	if err == nil {
		err = off.CheckSame(now)
	}
	if err != nil {
		return "", err
	}
	if p, err := w.makePlan(*now.System, w.request.Choices); err != nil || !bytes.Equal(p.Definition, w.plan.Definition) {
		w.result = append(w.result, "the VM's settings on vSphere have changed during the import; the new VM has the earlier ones")
	}
	return fmt.Sprintf("%d passes; the last had %s and took %v", w.passes, limits.FormatBytes(n), time.Since(began).Round(100*time.Millisecond)), nil
}
