package schedule

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/internal/background"
	"ringo/internal/limits"
	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/node/errdefs"
	"ringo/node/log"
)

const (
	firstRetry, lastRetry = time.Minute, time.Hour
	// maxError is how many bytes of an error a record keeps.
	maxError = 300
	// progressUnit is a task's progress for one VM.
	progressUnit = 1000
	// migrationPatience is how long a backup waits for its VM's migration to
	// end.
	migrationPatience = time.Minute
)

// ErrMigrating is returned by a Session if the VM is being migrated, or has just left the node.
var ErrMigrating = errors.New("the VM is busy, or has left the node")

var errMoved = errors.New("the VM has left the node, or the job")

// backoff is the wait after failures. nil has none.
type backoff struct {
	wait  time.Duration
	until time.Time
}

func (b *backoff) over(requested bool) bool { return b == nil || requested || time.Until(b.until) <= 0 }

func (b *backoff) longer(limit time.Duration) *backoff {
	wait := firstRetry
	if b != nil {
		wait = min(2*b.wait, limit)
	}
	return &backoff{wait, time.Now().Add(wait)}
}

// targetState is shared by the jobs of a target. Scheduler.mu guards retry and problem.
type targetState struct {
	turn    chan struct{} // holds a token while a VM is backed up
	retry   *backoff
	problem string // why it could not be opened twice in a row
}

func (s *Scheduler) targetOf(j *bundle.BackupJob) *targetState {
	if s.targets[j.Target] == nil {
		s.targets[j.Target] = &targetState{turn: make(chan struct{}, 1)}
	}
	return s.targets[j.Target]
}

// run backs up the VMs that are due in a job, one after the other.
type run struct {
	*Scheduler
	job    *bundle.BackupJob
	target *targetState

	// Scheduler.mu guards these.
	vm      string // the key of the VM that is being backed up; "" between two
	abandon context.CancelCauseFunc
}

// do ends when the run's task has.
func (r *run) do(ctx context.Context) {
	defer r.Wake() // a user may have asked for more meanwhile
	defer r.locked(func() { delete(r.runs, r.job.Name) })
	// A target that makes its client panic must not stop the jobs of other targets.
	if p := panics.Try(func() { r.attempt(ctx) }); p != nil {
		r.unreachable(p)
	}
}

func (r *run) attempt(ctx context.Context) {
	session, err := r.connect(ctx)
	if err != nil {
		if ctx.Err() == nil {
			r.unreachable(err)
		}
		return
	}
	defer session.Close()
	ended, returned := make(chan struct{}), false
	t, err := r.cfg.Tasks.Start("", "backup job "+r.job.Name, 0, func(work context.Context, t *task.Task) error {
		defer close(ended)
		defer background.Enter()()
		err := r.all(work, session, t)
		returned = true
		if work.Err() != nil && ctx.Err() == nil {
			r.canceled()
		}
		return err
	})
	if err != nil {
		r.unreachable(err)
		return
	}
	defer context.AfterFunc(ctx, t.Cancel)()
	<-ended
	if !returned { // the task has logged a panic
		r.unreachable(errdefs.ErrInternal)
	}
}

func (r *run) connect(ctx context.Context) (Session, error) {
	return r.host.Connect(ctx, r.job.Target, r.hasBackups(r.job.Target))
}

// hasBackups reports whether any record knows of a backup on a target. This node's own records usually answer that.
func (s *Scheduler) hasBackups(target string) bool {
	for _, node := range append([]string{s.cfg.Node}, s.records.nodes()...) {
		for _, c := range s.records.of(node) {
			if c.Target == target && c.Last != "" {
				return true
			}
		}
	}
	return false
}

func (s *Scheduler) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// unreachable fails all that is due, for a reason that is not the VMs'.
func (r *run) unreachable(err error) {
	why := describe(err)
	r.cfg.Log.Logf(log.LevelWarn, "backup job %s: target %s: %s", r.job.Name, r.job.Target, why)
	r.locked(func() {
		if r.target.retry != nil {
			r.target.problem = why
		}
		r.target.retry = r.target.retry.longer(lastRetry / 4)
		for _, vm := range r.dueIn(r.job) {
			x := subject{r.job.Name, vm}
			r.records.update(x, func(c *record) {
				c.Error = "target " + r.job.Target + ": " + why
				c.noteAttempt(r.selected[x], r.request(x))
			})
			r.dropRequest(x, r.request(x))
		}
	})
}

// canceled leaves what is due to the next scheduled time.
func (r *run) canceled() {
	r.locked(func() {
		for _, vm := range r.dueIn(r.job) {
			x := subject{r.job.Name, vm}
			r.records.update(x, func(c *record) {
				c.Canceled, c.Error = time.Now().Unix(), "its task was canceled"
				c.noteAttempt(r.selected[x], r.request(x))
			})
			r.dropRequest(x, r.request(x))
		}
	})
}

func describe(err error) string { return log.Printable(limits.Cut(fault.Summary(err), maxError)) }

func (r *run) all(ctx context.Context, session Session, t *task.Task) error {
	var vms, lines, failed []string
	var names []string
	r.locked(func() {
		vms, r.target.retry, r.target.problem = r.dueIn(r.job), nil, ""
		for _, vm := range vms {
			names = append(names, r.vms[vm].Name)
		}
	})
	t.CountSteps()
	for i, vm := range vms {
		progress := func(done, total uint64) {
			t.Progress(uint64(i)*progressUnit+uint64(progressUnit*float64(done)/float64(max(total, 1))), uint64(len(vms))*progressUnit)
		}
		progress(0, 0)
		line, err := r.backUpVM(ctx, session, vm, progress)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, errMoved):
			line = advice.Text(err)
		case err != nil:
			line = describe(err)
			failed = append(failed, names[i]+": "+line)
		}
		lines = append(lines, names[i]+": "+line)
		t.SetResult(lines...)
		if err != nil && !errors.Is(err, errMoved) && !r.stillReachable(ctx) {
			break
		}
	}
	if len(failed) > 0 {
		return errcode.Conflict.Suggest(fmt.Sprintf("%d of %d backups have failed: %s", len(failed), len(vms), strings.Join(failed[:min(len(failed), 3)], "; ")),
			remedy.ShowFailedBackups)
	}
	return nil
}

// stillReachable keeps a target that has vanished from costing each further VM a snapshot and a timeout.
func (r *run) stillReachable(ctx context.Context) bool {
	session, err := r.connect(ctx)
	if err == nil {
		session.Close()
	} else if ctx.Err() == nil {
		r.unreachable(err)
	}
	return err == nil
}

// backUpVM backs up a VM, and then verifies and prunes its backups. It first waits until no other job uses the
// target.
func (r *run) backUpVM(ctx context.Context, session Session, vm string, progress func(done, total uint64)) (summary string, err error) {
	select {
	case r.target.turn <- struct{}{}:
		defer func() { <-r.target.turn }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	ctx, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	x, began := subject{r.job.Name, vm}, time.Now()
	var request []byte
	var former string // the previous Owner, if the repository has changed
	series := backup.Series{Job: x.job}
	var skip, tags []string
	var j *bundle.BackupJob // the job's current definition
	r.locked(func() {
		request = r.request(x)
		j = r.selected[x]
		r.vm = vm
		r.abandon = abandon
		r.abandonIfDeselected()
		if ctx.Err() == nil {
			r.records.update(x, func(c *record) {
				if c.Owner != "" && c.Owner != session.Owner() { // the target has another repository now
					former = c.Owner
					c.forgetBackups()
				}
				skip, _, _ = r.resolveSkipped(j, vm, c.Skipped)
				c.Running, c.Owner = true, session.Owner()
				tags = r.vms[vm].Tags
				series.VM, series.Tag = r.vms[vm].Subject(), c.Series
			})
		}
	})
	if former != "" {
		r.host.DropBase(series.VM.Ref(), former)
	}
	order := Order{Job: j, Series: series, Skip: skip, Tags: tags, Notes: r.notesOf(x.job, request), Progress: progress}
	made, patientUntil := Made{}, time.Now().Add(migrationPatience)
	for ; ; wait.Sleep(ctx, time.Second) {
		if err = ctx.Err(); err != nil {
			break
		}
		made, err = session.Backup(ctx, order)
		if !errors.Is(err, ErrMigrating) || time.Now().After(patientUntil) {
			break
		}
		r.Wake() // the scheduler abandons a VM that has left; its new node then serves the request
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	r.locked(func() { r.conclude(x, made, began, err, err != nil && ctx.Err() != nil) })
	summary = made.Line
	if err == nil && ctx.Err() == nil {
		summary += r.verify(ctx, session, x, series, request != nil)
	}
	if ctx.Err() == nil {
		summary += r.prune(ctx, session, x, series) // even after a failure, which a full target may have caused
	}
	r.locked(func() {
		r.vm = ""
		attempted := err == nil || ctx.Err() == nil
		if j := r.selected[x]; j != nil {
			r.records.update(x, func(c *record) {
				c.Running = false
				if attempted {
					c.noteAttempt(j, request)
				}
			})
		}
		if attempted {
			r.dropRequest(x, request)
		}
	})
	return summary, err
}

// conclude records the outcome of an attempt. It is called with mu.
func (r *run) conclude(x subject, made Made, began time.Time, err error, interrupted bool) {
	switch j := r.selected[x]; {
	case j == nil || j.Target != r.job.Target || interrupted: // the record may be another node's
	case err == nil:
		delete(r.retries, x)
		r.records.update(x, func(c *record) {
			c.Last = made.ID
			c.Took, c.Stored = 0, 0
			if j.Summary != "" {
				c.Took, c.Stored = int64(time.Since(began).Seconds()), made.Stored
			}
			c.Made = began.Unix()
			c.Since = min(c.Since, began.Unix())
			c.Canceled = 0
			c.Error = ""
			c.Failures = 0
			c.LastDamaged = false
		})
	default:
		r.retries[x] = r.retries[x].longer(lastRetry)
		r.cfg.Log.Logf(log.LevelWarn, "backup job %s: VM %s: %s", x.job, r.vms[x.vm].Name, describe(err))
		r.records.update(x, func(c *record) { c.Error, c.Failures = describe(err), c.Failures+1 })
	}
}

// jobOf returns the current definition of a subject's job. It returns nil if this node no longer backs up the
// subject to the run's target.
func (r *run) jobOf(x subject) (j *bundle.BackupJob) {
	r.locked(func() { j = r.selected[x] })
	if j == nil || j.Target != r.job.Target {
		return nil
	}
	return j
}

// updateRecord updates a subject's record. It does nothing once ctx has ended, because
// the record may then belong to another node.
func (r *run) updateRecord(ctx context.Context, x subject, change func(*record)) {
	r.locked(func() {
		if ctx.Err() == nil {
			r.records.update(x, change)
		}
	})
}

// prune deletes the backups that the job no longer keeps, and records the damage that it finds. It returns a
// remark for the task's result.
func (r *run) prune(ctx context.Context, session Session, x subject, series backup.Series) (remark string) {
	j := r.jobOf(x)
	if j == nil {
		return ""
	}
	r.locked(func() {
		if r.testing == x { // the backup under test must stay
			j = new(*j)
			j.Keep = bundle.BackupRetention{}
		}
	})
	done, err := session.Prune(ctx, j, series)
	r.updateRecord(ctx, x, func(c *record) {
		c.PruneError = describe(err)
		if done.Inspected {
			c.noteDamage(x, done.Damaged)
		}
		if c.Damaged > 0 {
			remark = "; " + c.Damage
		}
	})
	return remark
}

// abandonIfDeselected ends the backup of a VM that is another node's now. It is called with mu.
func (r *run) abandonIfDeselected() {
	if j := r.selected[subject{r.job.Name, r.vm}]; r.vm != "" && (j == nil || j.Target != r.job.Target) {
		r.abandon(errMoved)
	}
}
