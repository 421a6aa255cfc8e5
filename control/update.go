package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"ringo/api/rolling"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/node"
	"ringo/node/log"
	"ringo/storage/medium"
)

// Updater coordinates rolling updates.
type Updater struct {
	*env
	overview    *Overview
	maintenance *Maintenance

	mu      sync.Mutex // guards running and what it points to
	running *v1.RollingUpdate
}

// Start updates all members to an image in a task, one after the other. This node is the last, and
// its restart ends the task. The caller has reserved the image's memory until Start returns.
func (r *Updater) Start(ctx context.Context, u User, image []byte) (*task.Task, error) {
	if err := medium.Check(image); err != nil {
		return nil, err
	}
	r.overview.Invalidate()
	c, err := r.overview.Get(ctx, u)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if other := cmp.Or(r.running, c.Update); other != nil {
		return nil, rolling.Busy(other)
	}
	plan, err := rolling.NewPlan(&c, r.report)
	if err != nil {
		return nil, fault.New(fault.Conflict, err.Error(), "fix that first")
	}
	// A node that cannot take an image should say so before others have restarted.
	if r.node.Slot() == "" {
		return nil, node.ErrNoMedium
	}
	charge := uint64(cap(image))
	t, err := r.local.Tasks.Start(u.Name, "rolling update", uint64(len(image)*(len(plan.Others)+1)), func(ctx context.Context, t *task.Task) error {
		r.status() // waits until Start has charged the image and announced the update
		defer r.local.Heap.Give(charge)
		defer r.end()
		return updateError(r.run(ctx, u, t, plan, image))
	})
	if err != nil {
		return nil, err
	}
	r.local.Heap.Force(charge) // only now, so that the task's reservation does not find the image charged twice
	r.running = &v1.RollingUpdate{Node: r.keys.Name, Task: t.ID()}
	r.overview.Invalidate()
	return t, nil
}

func (r *Updater) run(ctx context.Context, u User, t *task.Task, plan *rolling.Plan, image []byte) error {
	if err := r.updateOthers(ctx, u, t, plan, image); err != nil {
		return err
	}
	err := r.maintenance.checkCopies()
	if err == nil {
		err = r.node.Update(image)
	}
	if err != nil {
		return fmt.Errorf("node %s: %w", r.keys.Name, err)
	}
	r.report(rolling.RestartStep(r.keys.Name))
	return r.maintenance.shutDown(ctx, u, func(uint64, uint64) {}, r.node.Restart)
}

// updateOthers updates all nodes but this one, for as long as the user's credentials are valid.
func (r *Updater) updateOthers(ctx context.Context, u User, t *task.Task, plan *rolling.Plan, image []byte) (err error) {
	if !u.Expires.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, u.Expires)
		defer cancel()
		defer func() {
			if !time.Now().Before(u.Expires) {
				err = fault.New(fault.Conflict, "the session or token that started the update has expired", "log in, and start the update again")
			}
		}()
	}
	// Of two nodes that start at once, at least one sees the other here, since each has announced its update.
	for _, name := range plan.Others {
		n, err := rolling.Poll(ctx, r.peers.API(u, name))
		if err != nil {
			return fmt.Errorf("node %s: %w", name, err)
		}
		if n.Update != nil {
			return rolling.Busy(n.Update)
		}
	}
	total := t.Status().Total
	for i, name := range plan.Others {
		if err := plan.Update(ctx, name, r.peers.API(u, name), image); err != nil {
			return err
		}
		t.Progress(uint64((i+1)*len(image)), total)
	}
	return ctx.Err()
}

// updateError keeps the name of the node in front of that node's own refusal.
func updateError(err error) error {
	var refusal *v1.Error
	if !errors.As(err, &refusal) {
		return err
	}
	return &v1.Error{Status: refusal.Status, Code: refusal.Code, Found: fault.Text(strings.Replace(err.Error(), refusal.Error(), refusal.Found, 1)), Do: refusal.Do}
}

// report records and logs a step.
func (r *Updater) report(step string) {
	r.local.Log.Logf(log.LevelInfo, "rolling update: %s", step)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running.Step = step
}

// cancel stops the update when this node goes down, so that no other node restarts meanwhile.
func (r *Updater) cancel() {
	if u := r.status(); u != nil {
		if t, err := r.local.Tasks.Find(u.Task); err == nil {
			t.Cancel()
		}
	}
}

func (r *Updater) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = nil
	r.overview.Invalidate()
}

// status is the update that this node coordinates, or nil.
func (r *Updater) status() *v1.RollingUpdate {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running == nil {
		return nil
	}
	now := *r.running
	return &now
}
