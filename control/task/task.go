package task

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/limits"
	"ringo/internal/vmid"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/storage/sparse"
)

// publishInterval is the least time between two events about a task's progress.
const publishInterval = 500 * time.Millisecond

// Task is one background operation. Any goroutine may use it.
type Task struct {
	manager *Manager
	cancel  context.CancelFunc

	v         v1.Task   // guarded by manager.mu
	published time.Time // guarded by manager.mu
	stepBegan time.Time // guarded by manager.mu
}

// ID identifies the task on its node.
func (t *Task) ID() string { return t.v.ID }

// Cancel asks the task to end, and does not wait for it.
func (t *Task) Cancel() { t.cancel() }

// Status is the task as it is now.
func (t *Task) Status() v1.Task {
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	return t.v
}

// CountSteps marks the task's progress as counting steps rather than bytes.
func (t *Task) CountSteps() {
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	t.v.Unit = "steps"
}

// Progress records how much is done.
func (t *Task) Progress(done, total uint64) {
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	t.v.Done, t.v.Total, t.v.Left = done, total, 0
	took := time.Since(cmp.Or(t.stepBegan, t.v.Started)).Seconds()
	if done > 0 && done < total {
		t.v.Left = took * float64(total-done) / float64(done)
	}
	if time.Since(t.published) >= publishInterval {
		t.publish()
	}
}

// SetStep sets the description of the task's current step, and restarts its progress with a new total.
func (t *Task) SetStep(text string, total uint64) {
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	t.v.Step = log.Printable(limits.Cut(text, limits.ProblemText))
	t.v.Done = 0
	t.v.Total = total
	t.v.Left = 0
	t.stepBegan = time.Now()
	t.publish()
}

// SetResult records what the task has found or done.
func (t *Task) SetResult(lines ...string) {
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	t.v.Result = log.Printable(limits.Cut(strings.Join(lines, "\n"), limits.ResultText))
}

// run does the work, and publishes the result.
func (t *Task) run(ctx context.Context, do Func) {
	err := t.guard(ctx, do)
	t.manager.heap.Give(taskBytes)
	vm := vmid.Ref{ID: vmid.ID(t.v.VMID), Name: t.v.VM} // only this goroutine changes them
	if err == nil {
		vm = t.manager.resolve(vm) // the task may have created or renamed it
	}
	if err == nil && vm.Name != "" && t.manager.settle != nil {
		t.manager.settle(ctx)
	}
	t.manager.mu.Lock()
	defer t.manager.mu.Unlock()
	t.v.VM, t.v.VMID = vm.Name, string(vm.ID)
	now := time.Now()
	t.v.Ended, t.v.Left, t.v.Step = &now, 0, ""
	switch {
	case err == nil:
		t.v.State = v1.TaskDone
		t.v.Done = max(t.v.Done, t.v.Total)
	case ctx.Err() != nil:
		t.v.State = v1.TaskCanceled
	default:
		t.v.State, t.v.Error = v1.TaskFailed, fault.Describe(t.v.What, err)
	}
	t.cancel()
	if t.manager.ended != nil {
		t.manager.ended(t.v)
	}
	t.publish()
}

// guard turns a panic of do into an error.
func (t *Task) guard(ctx context.Context, do Func) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errdefs.ErrInternal, p)
			t.manager.log.Panic("the task to "+t.v.What, p)
		}
	}()
	return do(ctx, t)
}

// publish sends an event. The caller holds manager.mu.
func (t *Task) publish() {
	t.published = time.Now()
	t.manager.changed = t.published
	t.manager.events.Publish("task "+t.v.ID, v1.EventTask, t.v)
}

// Track wraps readers so that they report progress, and fail when ctx ends.
func (t *Task) Track(ctx context.Context) func(io.Reader) io.Reader {
	return func(r io.Reader) io.Reader { return Track(ctx, r, t.Status().Total, t.Progress) }
}

// Track wraps r so that reads report their progress to a function, and fail once ctx ends.
func Track(ctx context.Context, r io.Reader, total uint64, progress func(done, total uint64)) io.Reader {
	return &trackedReader{r: r, ctx: ctx, progress: progress, total: total}
}

type trackedReader struct {
	r           io.Reader
	ctx         context.Context
	progress    func(done, total uint64)
	done, total uint64
}

// Read implements io.Reader.
func (c *trackedReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := c.r.Read(p)
	c.done += uint64(n)
	c.progress(c.done, c.total)
	return n, err
}

// SkipZeroes implements sparse.Skipper.
func (c *trackedReader) SkipZeroes(unit uint64) uint64 {
	n := sparse.SkipZeroes(c.r, unit)
	c.done += n // the next Read reports it
	return n
}
