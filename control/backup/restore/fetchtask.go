package restore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/node/errdefs"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/storage/hydrate"
	"ringo/storage/pool"
)

const (
	// The pause before a copy that has failed is tried again doubles from scanInterval to maxPause. A canceled one
	// pauses for maxPause: nothing else would ever make its volumes whole.
	maxPause = 10 * time.Minute
	// stallTime is how long a copy may make no progress without an alert.
	stallTime = 2 * time.Minute
)

// startCopy starts the task that fills the volumes of a restore.
func (f *Fetcher) startCopy(r *liveRestore, volumes []string) {
	if err := r.source.reserve(); err != nil {
		f.ended(r, err, false)
		return
	}
	name, subject := f.subjectOf(volumes)
	user := locked.Get(&f.mu, func() string { return r.user })

	registered := make(chan struct{})
	defer close(registered)
	t, err := f.Tasks.OfVM(name).Start(user, "fetch the rest of "+subject, 0, func(ctx context.Context, t *task.Task) error {
		<-registered
		err := errdefs.ErrInternal // what ended gets if fill panics
		defer func() { f.ended(r, err, ctx.Err() != nil) }()
		if err = f.fill(ctx, t, r, volumes); err != nil {
			return err
		}
		if f.isDone(volumes) { // whoever waits for this task can then delete the backup
			f.dropHold(r, true)
		}
		return f.protect(ctx, r, volumes)
	})
	if err != nil {
		f.ended(r, err, false)
		return
	}
	f.update(func() { r.task, r.advanced = t, time.Now() })
}

// ended records the outcome of a copy.
func (f *Fetcher) ended(r *liveRestore, err error, canceled bool) {
	var volumes []string
	f.update(func() {
		volumes = r.volumes
		r.task, r.failure = nil, err
		switch {
		case canceled:
			r.failure, r.pause = errors.New("its task was canceled"), maxPause
		case err != nil:
			r.pause = min(max(2*r.pause, scanInterval), maxPause)
		}
		r.retryAt = time.Now().Add(r.pause)
	})
	f.notifyVM(volumes)
	f.Events.Changed("volumes")
	f.changed.Notify()
}

// fill copies the volumes one after the other. One that fails does not keep the others from becoming whole.
func (f *Fetcher) fill(ctx context.Context, t *task.Task, r *liveRestore, volumes []string) (err error) {
	var notes []string
	total := f.missing(volumes)
	panics.WithGroup(ctx, func(ctx context.Context, g *panics.Group) {
		g.Go(func() { f.report(ctx, t, r, volumes, total) })
		for _, volume := range volumes {
			switch failed := f.Node.Pools.Restores.Copy(ctx, volume); {
			case failed == nil:
				f.Log.Logf(log.LevelInfo, "volume %s: its live restore from the backup %s is complete", volume, r.origin.Backup)
			case errors.Is(failed, pool.ErrAbsent) && !f.Node.Pools.IsHalfFilled(volume):
				notes = append(notes, "the volume "+volume+" was deleted")
			case errors.Is(failed, hydrate.ErrDamaged):
				err = errors.Join(err, errcode.Conflict.Errorf("volume %s: %w", volume, failed))
			default:
				err = errors.Join(err, errcode.About("volume "+volume, failed))
			}
		}
	})
	t.Progress(total-min(f.missing(volumes), total), total)
	t.SetResult(notes...)
	return err
}

// report publishes the progress of a copy until ctx ends.
func (f *Fetcher) report(ctx context.Context, t *task.Task, r *liveRestore, volumes []string, total uint64) {
	var last uint64
	t.Progress(0, total)
	for wait.Sleep(ctx, time.Second) {
		done := total - min(f.missing(volumes), total)
		if done == last {
			continue
		}
		t.Progress(done, total)
		f.update(func() { r.advanced, r.failure = time.Now(), nil })
		if 100*done/total != 100*last/total {
			f.notifyVM(volumes)
		}
		last = done
	}
}

// notifyVM announces that the restore of some volumes has advanced or ended.
func (f *Fetcher) notifyVM(volumes []string) {
	if v := f.userOf(volumes...); v != nil {
		v.NotifyRestores()
		return
	}
	f.Node.VMs.Notify() // a VM may have them until its next start
}

func (f *Fetcher) missing(volumes []string) (bytes uint64) {
	for _, volume := range volumes {
		status, _ := f.Node.Pools.Restores.Status(volume)
		bytes += status.Size - status.Present
	}
	return bytes
}

// protect gives a VM whose volumes are whole the HA settings of its backup.
func (f *Fetcher) protect(ctx context.Context, r *liveRestore, volumes []string) error {
	v := f.userOf(volumes...)
	if r.origin.Protect == nil || v == nil {
		return nil
	}
	if _, err := f.HA.Protect(ctx, v.Name(), *r.origin.Protect, nil); err != nil {
		f.Log.Logf(log.LevelError, "VM %s: it is restored, but HA cannot be turned on: %s", v.Name(), fault.Summary(err))
		return errcode.Conflict.New("the VM "+v.Name()+" is restored, but is a local VM: "+fault.Summary(err), "")
	}
	return nil
}

// Problems lists the live restores that are in trouble.
func (f *Fetcher) Problems() (all []health.Problem) {
	for _, r := range f.settled() {
		for _, volume := range r.volumes {
			if p, troubled := f.problemOf(&r.liveRestore, volume); troubled {
				all = append(all, p)
			}
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, volume := range slices.Sorted(maps.Keys(f.unreadable)) {
		all = append(all, health.Warningf(health.Restore, "volume "+volume, "the live restore of the volume %s cannot go on: %v", volume, f.unreadable[volume]))
	}
	return all
}

func (f *Fetcher) problemOf(r *liveRestore, volume string) (_ health.Problem, troubled bool) {
	status, known := f.Node.Pools.Restores.Status(volume)
	object, subject := "volume "+volume, "the live restore of the volume "+volume
	stalled := r.task != nil && time.Since(r.advanced) >= stallTime
	switch {
	case !known || r.origin.OnDemand: // a test reports its own failure
	case status.Damage != nil:
		return health.Criticalf(health.Restore, object, "%s lacks data, and reads of that data fail: %v", subject, status.Damage), true
	case stalled && status.Outage != nil:
		return health.Warningf(health.Restore, object, "%s waits for the target %s: %v", subject, r.origin.Target, status.Outage), true
	case stalled:
		return health.Warningf(health.Restore, object, "%s from the target %s makes no progress", subject, r.origin.Target), true
	case r.failure != nil:
		return health.Warningf(health.Restore, object, "%s has stopped, and will be tried again: %v", subject, r.failure), true
	case r.holdErr != nil && !r.source.isKept():
		return health.Warningf(health.Restore, object, "%s cannot hold its backup against pruning: %v", subject, r.holdErr), true
	}
	return health.Problem{}, false
}
