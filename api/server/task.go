package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/storage/sparse"
)

const (
	maxRunning = 64
	maxEnded   = 64 // that are still told
	// tellTime is how often a task's progress is told.
	tellTime = 500 * time.Millisecond
)

// tasks are long works. They go on whoever asked for them goes away.
type tasks struct {
	server *Server
	mu     sync.Mutex
	all    []*task // the oldest first
}

// task is one of them. The mutex of tasks guards it.
type task struct {
	tasks  *tasks
	v      v1.Task
	cancel context.CancelFunc
	told   time.Time
}

// begin starts a work for somebody, if the node has memory for it.
func (t *tasks) begin(who *identity, what string, total uint64, do func(context.Context, *task) error) (*task, error) {
	if err := reserve(t.server.heap, taskBytes, "another task"); err != nil {
		return nil, err
	}
	return t.start(who, what, total, do)
}

// beginAnyway is begin for work that frees memory: migration away, and turning the node off.
func (t *tasks) beginAnyway(who *identity, what string, total uint64, do func(context.Context, *task) error) (*task, error) {
	t.server.heap.Force(taskBytes)
	return t.start(who, what, total, do)
}

// start runs a task that is charged for.
func (t *tasks) start(who *identity, what string, total uint64, do func(context.Context, *task) error) (*task, error) {
	ctx, cancel := context.WithCancel(context.Background())
	n := &task{tasks: t, cancel: cancel, v: v1.Task{
		ID: newID(), What: log.Printable(what), User: who.user, State: v1.TaskRunning, Total: total, Started: time.Now(),
	}}
	t.mu.Lock()
	defer t.mu.Unlock()
	running := 0
	for _, x := range t.all {
		if x.v.State == v1.TaskRunning {
			running++
		}
	}
	if running >= maxRunning {
		cancel()
		t.server.heap.Give(taskBytes)
		return nil, fault(http.StatusTooManyRequests, fmt.Sprintf("%d tasks are running already", running), "wait for the end of one, or cancel it")
	}
	t.all = append(t.all, n)
	t.tidy()
	n.tell()
	go n.run(ctx, do)
	return n, nil
}

// tidy forgets the oldest tasks that have ended.
func (t *tasks) tidy() {
	surplus := -maxEnded
	for _, x := range t.all {
		if x.v.State != v1.TaskRunning {
			surplus++
		}
	}
	t.all = slices.DeleteFunc(t.all, func(x *task) bool {
		if surplus <= 0 || x.v.State == v1.TaskRunning {
			return false
		}
		surplus--
		t.server.feed.drop("task " + x.v.ID)
		return true
	})
}

// run does the work, and tells how it ended.
func (n *task) run(ctx context.Context, do func(context.Context, *task) error) {
	err := n.guard(ctx, do)
	n.tasks.server.heap.Give(taskBytes)
	n.tasks.mu.Lock()
	defer n.tasks.mu.Unlock()
	now := time.Now()
	n.v.Ended, n.v.Left = &now, 0
	switch {
	case err == nil:
		n.v.State = v1.TaskDone
		n.v.Done = max(n.v.Done, n.v.Total)
	case ctx.Err() != nil:
		n.v.State = v1.TaskCanceled
	default:
		n.v.State, n.v.Error = v1.TaskFailed, problem(n.v.What, err)
	}
	n.cancel()
	n.tell()
}

func (n *task) guard(ctx context.Context, do func(context.Context, *task) error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errdefs.ErrInternal, p)
			n.tasks.server.log.Logf(log.LevelError, "%s: %v\n%s", n.v.What, err, debug.Stack())
		}
	}()
	return do(ctx, n)
}

// tell has those who watch see the task. The caller holds the mutex.
func (n *task) tell() {
	n.told = time.Now()
	n.tasks.server.feed.put("task "+n.v.ID, v1.EventTask, n.v)
}

// progress says how much is done.
func (n *task) progress(done, total uint64) {
	n.tasks.mu.Lock()
	defer n.tasks.mu.Unlock()
	n.v.Done, n.v.Total, n.v.Left = done, total, 0
	if took := time.Since(n.v.Started).Seconds(); done > 0 && done < total {
		n.v.Left = took * float64(total-done) / float64(done)
	}
	if time.Since(n.told) >= tellTime {
		n.tell()
	}
}

// state is the task as it is now.
func (n *task) state() v1.Task {
	n.tasks.mu.Lock()
	defer n.tasks.mu.Unlock()
	return n.v
}

// through gives readers that count for the task, and end when it is canceled.
func (n *task) through(ctx context.Context) func(io.Reader) io.Reader {
	return func(r io.Reader) io.Reader { return &counted{r: r, ctx: ctx, task: n, total: n.state().Total} }
}

type counted struct {
	r           io.Reader
	ctx         context.Context
	task        *task
	done, total uint64
}

// Read is that of the reader below.
func (c *counted) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := c.r.Read(p)
	c.done += uint64(n)
	c.task.progress(c.done, c.total)
	return n, err
}

// SkipZeroes implements sparse.Skipper.
func (c *counted) SkipZeroes(unit uint64) uint64 {
	n := sparse.SkipZeroes(c.r, unit)
	c.done += n // the next Read reports it
	return n
}

func taskBody(t *task, err error) (*body[v1.Task], error) {
	if err != nil {
		return nil, err
	}
	return &body[v1.Task]{t.state()}, nil
}

var errNoTask = errors.New("there is no such task, or it ended long ago")

func (t *tasks) find(id string) (*task, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, x := range t.all {
		if x.v.ID == id {
			return x, nil
		}
	}
	return nil, fault(http.StatusNotFound, errNoTask.Error(), "look at the list of tasks")
}

type identified struct {
	ID string `path:"id" maxLength:"32"`
}

func (s *Server) taskRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/tasks", "list-tasks", "List the tasks, the newest first"),
		func(context.Context, *nothing) (*body[[]v1.Task], error) {
			s.tasks.mu.Lock()
			defer s.tasks.mu.Unlock()
			var all []v1.Task
			for _, x := range s.tasks.all {
				all = append(all, x.v)
			}
			slices.SortStableFunc(all, func(a, b v1.Task) int { return cmp.Compare(b.Started.UnixNano(), a.Started.UnixNano()) })
			return list(all), nil
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/tasks/{id}", "get-task", "Show a task"),
		func(_ context.Context, in *identified) (*body[v1.Task], error) { return taskBody(s.tasks.find(in.ID)) })
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/tasks/{id}", "cancel-task", "Cancel a task"),
		func(_ context.Context, in *identified) (*body[v1.Task], error) {
			t, err := s.tasks.find(in.ID)
			if err == nil {
				t.cancel()
			}
			return taskBody(t, err)
		})
}
