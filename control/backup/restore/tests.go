package restore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/backup/schedule"
	"ringo/control/cluster/peers"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/hv"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/store"
	"ringo/node/vm"
)

const (
	// agentPatience is how long the agent of a test's copy may take to answer, and runTime how long a copy
	// without an agent must run.
	agentPatience, runTime = 5 * time.Minute, time.Minute
	// sweepInterval is between two attempts to remove the copies that a crash has left.
	sweepInterval = time.Minute
)

// Tester boots copies of backups, without a network.
type Tester struct {
	Node      *node.Node
	Cluster   *peers.Cluster
	Locks     *version.Locks
	Tasks     *task.Manager
	Scheduler *schedule.Scheduler
	Restores  *Manager
	Copies    replicated.Table // a testCopy for each test VM not yet removed, by VM name

	running sync.Map // the names in Copies whose test is running
}

type testCopy struct {
	Node    string   `json:"node"`
	Volumes []string `json:"volumes"`
}

// IsCopy reports whether a VM is the temporary copy of a backup test.
func (s *Tester) IsCopy(name string) bool {
	_, ok := s.Copies.Get(name)
	return ok
}

// Start checks a test, and begins its task.
func (s *Tester) Start(ctx context.Context, u users.User, target string, q v1.BackupTest) (*task.Task, error) {
	return s.start(ctx, u, u.Name, "", target, q, func(error) {})
}

// StartForJob starts the test of a backup for a backup job. The task belongs to no user. ended is called with the
// outcome.
func (s *Tester) StartForJob(ctx context.Context, j *bundle.BackupJob, id string, ended func(error)) (*task.Task, error) {
	return s.start(ctx, s.Cluster.SystemUser(), "", "backup job "+j.Name+": ", j.Target, v1.BackupTest{Backup: id, Pool: j.TestPool}, ended)
}

// start starts a test with the rights of u. The task belongs to owner, and its title begins with prefix.
func (s *Tester) start(ctx context.Context, u users.User, owner, prefix, target string, q v1.BackupTest, ended func(error)) (*task.Task, error) {
	b, err := s.Restores.Targets.FindVM(ctx, target, q.Backup)
	if err != nil {
		return nil, err
	}
	original := b.Subject().Ref()
	if now, absent := s.Restores.VMs.Lookup(original.Selector(), nil); absent == nil {
		original.Name = now.Name
		if err := now.CheckBound(); err != nil {
			return nil, err
		}
	}
	r := &restoring{Manager: s.Restores, backup: b}
	name := fmt.Sprintf("%.30s-test-%.4s", original.Name, version.NewID())
	if err := r.prepare(ctx, u, backup.Target{Name: name, Pool: q.Pool, Identity: backup.NewIdentity, Isolated: true}, false); err != nil {
		return nil, err
	}
	// A copy that stays has to become whole. Without a hold, or below level 0.5, the copy is restored before it boots.
	if s.Node.Level() >= release.Level05 {
		if err := r.beginLive(ctx, owner, target, !q.Keep); err != nil && !errors.Is(err, errNoHold) {
			return nil, err
		}
	}
	t, err := s.Tasks.OfVM(original.Name).StartReserving(owner, prefix+"test backup "+b.ID, r.taskHeap(), func(ctx context.Context, t *task.Task) error {
		defer r.endLive()
		err := errdefs.ErrInternal // what ended gets if run panics
		defer func() { ended(err) }()
		if err = s.run(ctx, t, r, target, q); err == nil {
			s.Scheduler.Tested(target, b.ID, original.Key(), nil)
		}
		return err
	})
	if err != nil {
		r.endLive()
	}
	return t, err
}

// run restores and boots a copy.
func (s *Tester) run(ctx context.Context, t *task.Task, r *restoring, target string, q v1.BackupTest) error {
	name, c := r.plan.Name, testCopy{Node: s.Cluster.Self}
	for _, v := range r.plan.Volumes {
		c.Volumes = append(c.Volumes, v.Name)
	}
	s.running.Store(name, nil)
	defer s.running.Delete(name)
	text, _ := json.Marshal(c) // it cannot fail
	if _, err := s.Copies.Set(ctx, name, text); err != nil {
		return err
	}
	err := r.checkBackup(ctx, target, (*repository.Repository).Check)
	if err == nil {
		err = s.Restores.runFromTarget(ctx, t, r, target)
	}
	if err != nil {
		return errors.Join(err, s.remove(name, c))
	}
	if q.Keep {
		r.endLive()
	}
	verdict, err := s.boot(ctx, name, time.Duration(q.Seconds)*time.Second)
	t.SetResult(verdict)
	if !q.Keep || ctx.Err() != nil {
		return errors.Join(err, s.remove(name, c))
	}
	s.Copies.Delete(ctx, name)
	t.SetResult(strings.TrimSpace(verdict + "\nthe copy stays as the VM " + name))
	return err
}

// boot starts a copy, and waits for its agent.
func (s *Tester) boot(ctx context.Context, name string, limit time.Duration) (verdict string, err error) {
	v, err := s.Node.VMs.Find(name)
	if err == nil {
		err = s.Restores.VMs.Act(name, v1.ActionStart)
	}
	if err != nil {
		return "", fmt.Errorf("the backup's copy does not start: %w", err)
	}
	agent, began := v.Definition().Agent, time.Now()
	if !agent {
		limit = cmp.Or(limit, runTime)
	}
	limit = cmp.Or(limit, agentPatience)
	for wait.Sleep(ctx, time.Second) {
		damage, full, waiting := damageMet(v), s.checkRoom(v), v.Backends().Waiting()
		switch st := v.Status(); {
		case damage != nil:
			return "", errcode.Invalid.New(damage.Error(), "restore an earlier backup")
		case full != nil:
			return "", fmt.Errorf("the test has ended early: %w", full)
		case st.State != hv.StateRunning:
			return "", errcode.Conflict.Suggest(fmt.Sprintf("the backup's copy is %v after %.0f s: %v", st.State, time.Since(began).Seconds(), st.Reason), remedy.KeepTestCopy)
		case agent && v.Agent().Answers(ctx):
			return fmt.Sprintf("the backup has booted, and its guest agent has answered after %.0f s", time.Since(began).Seconds()), nil
		case time.Since(began) < limit:
		case waiting != "": // that it runs says nothing then
			return "", errcode.Timeout.New("the backup's copy "+waiting, "")
		case agent:
			return "", errcode.Timeout.Suggest(fmt.Sprintf("the backup's copy runs, but its guest agent has not answered within %v", limit),
				remedy.InstallAgentOrKeepTestCopy)
		default:
			return fmt.Sprintf("the backup was started, and its copy has run for %v; without a guest agent it is unknown whether its system has booted", limit), nil
		}
	}
	return "", ctx.Err()
}

// damageMet returns the damage that the reads of a copy have found in its backup, or nil.
func damageMet(v *vm.VM) error {
	for _, status := range v.Restores() {
		if status.Damage != nil {
			return status.Damage
		}
	}
	return nil
}

// checkRoom fails once the reads of a copy, which fill its volumes, would take the last space from the other VMs.
func (s *Tester) checkRoom(v *vm.VM) error {
	for volume := range v.Restores() {
		if err := s.Node.Pools.Restores.CheckRoom(volume); err != nil {
			return err
		}
	}
	return nil
}

// remove deletes a copy with its volumes.
func (s *Tester) remove(name string, c testCopy) error {
	defer s.Locks.VM(name)()
	if v, err := s.Node.VMs.Find(name); err == nil {
		if state := v.Status().State; vm.IsOn(state) || state == hv.StateCrashed {
			_ = v.Stop() // Delete reports a VM that is still on
		}
		if err := s.Node.Editor.Delete(name, store.Any); err != nil {
			return fmt.Errorf("the copy %s stays for now: %w", name, err)
		}
	}
	if err := s.Restores.Editor.Discard(c.Volumes); err != nil {
		return fmt.Errorf("the volumes of the copy %s stay for now: %w", name, err)
	}
	s.Copies.Delete(context.Background(), name)
	return nil
}

// Sweep periodically removes the copies that interrupted tests have left, until
// ctx ends.
func (s *Tester) Sweep(ctx context.Context) {
	for wait.Sleep(ctx, sweepInterval) {
		for name := range s.Copies.All() {
			_, running := s.running.Load(name)
			if c, ok := replicated.Decode[testCopy](s.Copies, name); ok && c.Node == s.Cluster.Self && !running {
				_ = s.remove(name, c) // it is tried again
			}
		}
	}
}
