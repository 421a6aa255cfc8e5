package task

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/event"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/internal/limits"
	"ringo/internal/panics"
	"ringo/internal/vmid"
	"ringo/memory/budget"
	"ringo/node/log"
)

const (
	maxRunning = limits.RunningTasks
	maxEnded   = 64 // that are still listed
	// taskBytes is the host memory charged for a task: the buffers of a copy.
	taskBytes = 4 << 20
)

// Func is the work of a task. ctx ends when the task is canceled.
type Func func(ctx context.Context, t *Task) error

// Manager holds the tasks of a node. A task outlives the request that started it.
type Manager struct {
	Starter // starts the tasks that concern no single VM

	events *event.Feed
	heap   *budget.Account
	log    *log.Source
	userID func(name string) string
	ended  func(v1.Task)
	settle func(context.Context)
	findVM func(name string) (vmid.Ref, error)

	mu      sync.Mutex // guards what follows, and the status of each task
	all     []*Task    // the oldest first
	changed time.Time  // of the last event
}

// Env has the dependencies of a Manager.
type Env struct {
	Events *event.Feed
	Heap   *budget.Account // is charged for the tasks
	Log    *log.Source
	// UserID returns the ID of a task's user. It may be nil, and must not wait.
	UserID func(name string) string
	// Settle is called before a task that concerns a VM is done. It may be nil.
	Settle func(context.Context)
	// Ended is called at the end of each task. It may be nil, and must not wait.
	Ended func(v1.Task)
	// FindVM looks up a VM by its name or its selector. It may be nil.
	FindVM func(name string) (vmid.Ref, error)
}

// NewManager makes a manager without tasks.
func NewManager(env Env) *Manager {
	m := &Manager{events: env.Events, heap: env.Heap, log: env.Log, userID: env.UserID, settle: env.Settle, ended: env.Ended, findVM: env.FindVM}
	m.Starter = m.OfVM("")
	return m
}

// Starter starts the tasks that concern one VM, or none.
type Starter struct {
	manager *Manager
	vm      vmid.Ref
}

// OfVM returns the Starter of the tasks of the VM with a name or a selector. The task may be about to create that VM.
func (m *Manager) OfVM(name string) Starter { return Starter{m, m.resolve(vmid.Ref{Name: name})} }

// resolve returns a VM's ID and its present name. If there is no such VM, it returns vm.
func (m *Manager) resolve(vm vmid.Ref) vmid.Ref {
	if m.findVM == nil || vm.Name == "" {
		return vm
	}
	if found, absent := m.findVM(vm.Selector()); absent == nil {
		return found
	}
	return vm
}

// Start runs a task for a user, if the node has memory for it.
func (s Starter) Start(user, what string, total uint64, do Func) (*Task, error) {
	if err := fault.Reserve(s.manager.heap, taskBytes, "another task"); err != nil {
		return nil, err
	}
	return s.manager.start(user, s.vm, what, total, do)
}

// StartReserving starts a task like Start, and reserves bytes of additional host memory while it runs.
func (s Starter) StartReserving(user, what string, bytes uint64, do Func) (*Task, error) {
	if err := fault.Reserve(s.manager.heap, bytes, "the task"); err != nil {
		return nil, err
	}
	t, err := s.Start(user, what, 0, func(ctx context.Context, t *Task) error {
		defer s.manager.heap.Give(bytes)
		return do(ctx, t)
	})
	if err != nil {
		s.manager.heap.Give(bytes)
	}
	return t, err
}

// ForceStart starts a task even if host memory is short. It is for work that frees memory, such as an outgoing
// migration or a power-off.
func (s Starter) ForceStart(user, what string, total uint64, do Func) (*Task, error) {
	s.manager.heap.Force(taskBytes)
	return s.manager.start(user, s.vm, what, total, do)
}

// start runs a task that is charged for.
func (m *Manager) start(user string, vm vmid.Ref, what string, total uint64, do Func) (*Task, error) {
	ctx, cancel := context.WithCancel(context.Background())
	t := &Task{manager: m, cancel: cancel, v: v1.Task{
		ID: version.NewID(), What: log.Printable(limits.Cut(what, limits.ProblemText)), User: user, State: v1.TaskRunning, Total: total, Started: time.Now(),
		VM: log.Printable(limits.Cut(vm.Name, limits.ProblemText)), VMID: string(vm.ID),
	}}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.userID != nil {
		t.v.UserID = m.userID(user)
	}
	running := 0
	for _, x := range m.all {
		if x.v.State == v1.TaskRunning {
			running++
		}
	}
	if running >= maxRunning {
		cancel()
		m.heap.Give(taskBytes)
		return nil, errcode.TooMany.New(fmt.Sprintf("%d tasks are running already", running), "wait for the end of one, or cancel it")
	}
	m.all = append(m.all, t)
	m.prune()
	t.publish()
	panics.Go(func() { t.run(ctx, do) })
	return t, nil
}

// prune forgets the oldest tasks that have ended.
func (m *Manager) prune() {
	surplus := -maxEnded
	for _, x := range m.all {
		if x.v.State != v1.TaskRunning {
			surplus++
		}
	}
	m.all = slices.DeleteFunc(m.all, func(x *Task) bool {
		if surplus <= 0 || x.v.State == v1.TaskRunning {
			return false
		}
		surplus--
		m.events.Drop("task " + x.v.ID)
		return true
	})
}

// Find looks a task up by its ID.
func (m *Manager) Find(id string) (*Task, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, x := range m.all {
		if x.v.ID == id {
			return x, nil
		}
	}
	return nil, errcode.NotFound.New("there is no such task, or it ended long ago", "look at the list of tasks")
}

// Changed returns the time of the last event of any task.
func (m *Manager) Changed() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

// List returns the tasks, the newest first.
func (m *Manager) List() (all []v1.Task) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.all {
		all = append(all, t.v)
	}
	slices.SortStableFunc(all, func(a, b v1.Task) int { return cmp.Compare(b.Started.UnixNano(), a.Started.UnixNano()) })
	return all
}
