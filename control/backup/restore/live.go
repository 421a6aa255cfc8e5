package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/catalog"
	"ringo/control/backup/repository"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/internal/release"
	"ringo/node/storage"
)

// errNoHold marks the failure of a live restore whose backup cannot be held.
var errNoHold = errors.New("the backup cannot be held against pruning")

// checkLive refuses a planned restore whose VM could not run before its disks are whole.
func (r *restoring) checkLive() error {
	if err := r.Node.Level().Require(release.Level05, "a live restore"); err != nil {
		return err
	}
	if r.plan.Text == "" {
		return fault.Field("live", "single disks make no VM that could start; give replace too, or leave live out")
	}
	if d := r.definition(); d != nil && d.Template {
		return fault.Field("live", "%s is a template, which cannot start", r.plan.Name)
	}
	if !r.plan.Replace {
		return nil
	}
	v, err := r.VMs.LookupStored(r.plan.Name, nil)
	if err != nil {
		return err
	}
	return v.Store.CheckLiveRestore()
}

// definition returns the planned definition, or nil if there is none.
func (r *restoring) definition() *bundle.VM {
	return r.Node.Config.Bundle().SkimVM([]byte(r.plan.Text))
}

// fillsLater reports whether a volume is left half-filled. One that the VM only reads is not, since the layer that
// fetches its data has to write to it.
func (r *restoring) fillsLater(volume string) bool {
	if r.live == nil {
		return false
	}
	d := r.definition()
	return d != nil && slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool { return k.Volume == volume && !k.ReadOnly })
}

func (r *restoring) fillsAnyLater() bool {
	return slices.ContainsFunc(r.plan.Volumes, func(v v1.RestoreVolume) bool { return r.fillsLater(v.Name) })
}

// taskHeap is the memory of the restore's task, which needs a reader only for the volumes that it fills itself.
func (r *restoring) taskHeap() uint64 {
	if r.live == nil || slices.ContainsFunc(r.plan.Volumes, func(v v1.RestoreVolume) bool { return !r.fillsLater(v.Name) }) {
		return repository.ReaderHeap
	}
	return 0
}

// beginLive makes the restore a live one, and holds its backup. The caller calls endLive.
func (r *restoring) beginLive(ctx context.Context, user, target string, onDemand bool) error {
	live, err := r.Fetcher.begin(user, storage.RestoreOrigin{Target: target, Backup: r.backup.ID, OnDemand: onDemand, Protect: r.protect})
	if err != nil {
		return err
	}
	live.source.setBackup(r.backup)
	if err := r.Fetcher.placeHold(ctx, live, "VM "+r.plan.Name); err != nil && !r.backup.Kept {
		r.Fetcher.end(live, false)
		if errors.Is(err, backup.ErrNotFound) {
			return catalog.Explain(target, err)
		}
		err = fmt.Errorf("backup target %s: %w: %s", target, errNoHold, fault.Summary(err))
		return errcode.Conflict.Wrap(err, "make the target writable, or restore without live")
	}
	r.live = live
	return nil
}

// endLive hands the volumes that have been made, if any, to the Fetcher. It may be called again.
func (r *restoring) endLive() {
	if r.live == nil {
		return
	}
	var volumes []string
	for _, v := range r.plan.Volumes {
		volumes = append(volumes, v.Name)
	}
	r.Fetcher.prepared(r.live, volumes)
}

// createHalfFilled makes the volume for a disk, without its data.
func (r *restoring) createHalfFilled(d *backup.Disk, volume string) error {
	origin := r.live.origin
	origin.Disk = d.Number
	return r.Node.Pools.Restores.Create(volume, d.Size, origin)
}

// runLive makes the volumes and the VM, and starts the VM.
func (r *restoring) runLive(ctx context.Context, t *task.Task, target string) error {
	defer r.endLive()
	if err := r.checkBackup(ctx, target, (*repository.Repository).CheckListed); err != nil {
		return err
	}
	if err := r.runFromTarget(ctx, t, r, target); err != nil {
		return err
	}
	if r.protect != nil && r.fillsAnyLater() {
		t.SetResult(append(r.plan.Notes, "it gets HA once its disks are whole")...)
	}
	if err := r.VMs.Act(r.plan.Name, v1.ActionStart); err != nil {
		return fmt.Errorf("the VM %s does not start, but its restore goes on: %w", r.plan.Name, err)
	}
	return nil
}

// checkBackup fails if check finds that the target lacks a part of the backup. A live restore would notice that only
// after it has replaced a VM, and a test that reads only what its guest needs would not notice it at all. It also
// fails if the pools lack the space.
func (r *restoring) checkBackup(ctx context.Context, target string, check func(*repository.Repository, context.Context, *backup.Backup) error) error {
	if r.live == nil {
		return nil
	}
	open, err := r.Targets.Open(ctx, target, repository.Open)
	if err == nil {
		defer open.Close()
		err = check(open.Repository, ctx, r.backup)
	}
	if err != nil {
		return catalog.Explain(target, err)
	}
	return r.checkSpace(ctx, open.Repository)
}
