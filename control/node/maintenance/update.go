package maintenance

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/api/rolling"
	v1 "ringo/api/v1"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/log"
	"ringo/storage/medium"
)

// Rollout is the rolling update that this node coordinates, if any.
type Rollout struct {
	Tasks *task.Manager

	mu      sync.Mutex // guards running and what it points to
	running *v1.RollingUpdate
}

// Updater coordinates rolling updates.
type Updater struct {
	*Rollout
	Node        *node.Node
	Cluster     *peers.Cluster
	Heap        *budget.Account
	Log         *log.Source
	Overview    *overview.Collector
	Maintenance *Manager
}

// Start updates all members to an image in a task, one after the other. This node is the last, and
// its restart ends the task. The caller has reserved the image's memory until Start returns, and has checked its
// signature. Each other node checks that again.
func (r *Updater) Start(ctx context.Context, u users.User, image []byte, signature string) (*task.Task, error) {
	return r.start(ctx, u, image, signature, false)
}

// StartLive is Start, but each node restarts under its running VMs. Only one that cannot is drained.
func (r *Updater) StartLive(ctx context.Context, u users.User, image []byte, signature string) (*task.Task, error) {
	return r.start(ctx, u, image, signature, true)
}

func (r *Updater) start(ctx context.Context, u users.User, image []byte, signature string, live bool) (*task.Task, error) {
	if err := medium.Check(image); err != nil {
		return nil, err
	}
	r.Overview.Invalidate()
	c, err := r.Overview.Get(ctx, u)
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
		return nil, errcode.Conflict.New(err.Error(), "fix that first")
	}
	plan.Live = live
	// A node that cannot take an image should say so before others have restarted.
	if r.Node.Slot() == "" {
		return nil, node.ErrNoMedium
	}
	charge := uint64(cap(image))
	t, err := r.Tasks.Start(u.Name, "rolling update", uint64(len(image)*(len(plan.Others)+1)), func(ctx context.Context, t *task.Task) error {
		r.Status() // waits until Start has charged the image and announced the update
		defer r.Heap.Give(charge)
		defer r.end()
		return r.run(ctx, u, t, plan, image, signature)
	})
	if err != nil {
		return nil, err
	}
	r.Heap.Force(charge) // only now, so that the task's reservation does not find the image charged twice
	r.running = &v1.RollingUpdate{Node: r.Cluster.Self, Task: t.ID()}
	r.Overview.Invalidate()
	return t, nil
}

func (r *Updater) run(ctx context.Context, u users.User, t *task.Task, plan *rolling.Plan, image []byte, signature string) error {
	if err := r.updateOthers(ctx, u, t, plan, image, signature); err != nil {
		return err
	}
	live, err := r.installOnSelf(ctx, t, plan, image)
	if err != nil {
		return fmt.Errorf("node %s: %w", r.Cluster.Self, err)
	}
	if live {
		r.report(rolling.LiveStep(r.Cluster.Self))
		return r.Maintenance.restartLive(ctx, nil)
	}
	r.report(rolling.RestartStep(r.Cluster.Self))
	return r.Maintenance.shutDown(ctx, u, unwatched{}, r.Node.Restart)
}

// installOnSelf gives this node the image, and reports whether it is to restart live.
func (r *Updater) installOnSelf(ctx context.Context, t *task.Task, plan *rolling.Plan, image []byte) (live bool, err error) {
	lastCopies := r.Maintenance.checkCopies() // a live restart takes them away only for a moment
	if lastCopies != nil && !plan.Live {
		return false, lastCopies
	}
	if err := r.Node.Update(image); err != nil {
		return false, err
	}
	check := func(context.Context) (v1.LiveCheck, error) { return r.Maintenance.checkLive(nil, t.ID()) }
	if live, err = plan.GoesLive(ctx, r.Cluster.Self, check); live || err != nil {
		return live, err
	}
	return false, lastCopies
}

// updateOthers updates all nodes but this one, for as long as the user's credentials are valid.
func (r *Updater) updateOthers(ctx context.Context, u users.User, t *task.Task, plan *rolling.Plan, image []byte, signature string) (err error) {
	if !u.Expires.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, u.Expires)
		defer cancel()
		defer func() {
			if !time.Now().Before(u.Expires) {
				err = errcode.Conflict.New("the session or token that started the update has expired", "log in, and start the update again")
			}
		}()
	}
	// Of two nodes that start at once, at least one sees the other here, since each has announced its update.
	for _, name := range plan.Others {
		n, err := rolling.Poll(ctx, r.Cluster.Peers.API(u, name).Rolling())
		if err != nil {
			return errcode.About("node "+name, err)
		}
		if n.Update != nil {
			return rolling.Busy(n.Update)
		}
	}
	total := t.Status().Total
	for i, name := range plan.Others {
		if err := plan.Update(ctx, name, r.Cluster.Peers.API(u, name).WithSignature(signature).Rolling(), image); err != nil {
			return err
		}
		t.Progress(uint64((i+1)*len(image)), total)
	}
	return ctx.Err()
}

// report records and logs a step.
func (r *Updater) report(step string) {
	r.Log.Logf(log.LevelInfo, "rolling update: %s", step)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running.Step = step
}

// Cancel stops the rolling update. It is called when this node goes down, so that no other node restarts at the
// same time.
func (r *Rollout) Cancel() {
	if u := r.Status(); u != nil {
		if t, err := r.Tasks.Find(u.Task); err == nil {
			t.Cancel()
		}
	}
}

func (r *Updater) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = nil
	r.Overview.Invalidate()
}

// Status returns the rolling update that this node coordinates, or nil.
func (r *Rollout) Status() *v1.RollingUpdate {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running == nil {
		return nil
	}
	now := *r.running
	return &now
}
