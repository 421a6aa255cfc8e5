package maintenance

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/cluster/placement"
	"ringo/control/fault"
	"ringo/control/node/load"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/control/volume"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/log"
)

const (
	// evacuateTimeout is how long a node that powers off tries to migrate its HA VMs away.
	evacuateTimeout = 10 * time.Minute
	// replyDelay lets an answer reach its client before the node goes down, even if TCP has to
	// retransmit it.
	replyDelay = 500 * time.Millisecond
)

// Manager takes the node out of service: drain, power-off and restart.
type Manager struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Tasks   *task.Manager
	Log     *log.Source
	Boot    string // identifies this run of the node
	Volumes *volume.Manager
	Meter   *load.Meter
	Rollout *Rollout
	Drainer *placement.Drainer
}

// StartDrain puts the node into maintenance mode, and starts a task that migrates its VMs away. With d.Check the
// task only runs the migrations' prechecks. A failure of checkCopies fails such a check, unless d.Force is set;
// otherwise it is only a warning.
func (m *Manager) StartDrain(ctx context.Context, u users.User, d v1.Drain) (*task.Task, error) {
	if _, err := m.Cluster.Membership(); err != nil {
		return nil, err
	}
	if d.HAOnly && d.Stopped {
		return nil, fault.Field("stopped", "it contradicts ha-only")
	}
	what := "precheck the drain of " + m.Cluster.Self
	if !d.Check {
		what = "drain " + m.Cluster.Self
		m.Drainer.Begin()
		if err := m.setMode(ctx, true); err != nil {
			return nil, err
		}
	}
	return m.Tasks.ForceStart(u.Name, what, 0, func(ctx context.Context, t *task.Task) error {
		report, err := m.Drainer.Drain(ctx, u, d, t)
		switch sole := m.checkCopies(); {
		case sole == nil:
		case !d.Check || d.Force:
			report = strings.TrimSpace(report + "\nwarning: " + fault.Summary(sole))
		case err == nil:
			err = sole
		default:
			err = errcode.Conflict.New(fault.Summary(err)+"\n"+fault.Summary(sole), "")
		}
		t.SetResult(report)
		return err
	})
}

// checkCopies fails if volumes of cluster pools would be unavailable while this node is down.
func (m *Manager) checkCopies() error {
	const shown = 5
	names := m.Volumes.OnlyOn(m.Cluster.Self)
	if len(names) == 0 {
		return nil
	}
	if more := len(names) - shown; more > 0 {
		names = append(names[:shown], fmt.Sprintf("and %d more", more))
	}
	return errcode.Conflict.Suggest(
		fmt.Sprintf("a disk of node %s has the only current copy of %s; VMs cannot use that while the node is down", m.Cluster.Self, strings.Join(names, ", ")),
		remedy.AwaitSecondCopy)
}

// Resume ends maintenance mode.
func (m *Manager) Resume(ctx context.Context) error { return m.setMode(ctx, false) }

// StartFailback ends maintenance mode, and starts a task that migrates the drained VMs back.
func (m *Manager) StartFailback(ctx context.Context, u users.User) (*task.Task, error) {
	if err := m.Resume(ctx); err != nil {
		return nil, err
	}
	return m.Tasks.ForceStart(u.Name, "failback to "+m.Cluster.Self, 0, func(ctx context.Context, t *task.Task) error {
		report, err := m.Drainer.Failback(ctx, u, t)
		t.SetResult(report)
		return err
	})
}

func (m *Manager) setMode(ctx context.Context, on bool) error {
	return m.Cluster.Commit(ctx, func(ctx context.Context, c *member.Member) error { return c.SetMaintenance(ctx, c.Self(), on) })
}

// StartPowerOff evacuates the node and powers it off, in a task. That waits for the end of request,
// so that the caller can answer first. pre applies to the node's version. force skips checkCopies.
func (m *Manager) StartPowerOff(request context.Context, u users.User, force bool, pre version.Precondition) (*task.Task, error) {
	return m.startShutdown(request, u, force, pre, "poweroff", m.Node.PowerOff)
}

// StartRestart starts a task that shuts the node down as StartPowerOff does, and then restarts it.
func (m *Manager) StartRestart(request context.Context, u users.User, force bool, pre version.Precondition) (*task.Task, error) {
	return m.startShutdown(request, u, force, pre, "restart", m.Node.Restart)
}

// PowerButton evacuates the node and powers it off. Nobody can be asked, so a failed checkCopies is
// only logged. It returns if the machine stays on.
func (m *Manager) PowerButton(ctx context.Context) error {
	if err := m.checkCopies(); err != nil {
		m.Log.Logf(log.LevelWarn, "%s", fault.Summary(err))
	}
	m.Rollout.Cancel()
	return m.shutDown(ctx, m.Cluster.SystemUser(), unwatched{}, m.Node.PowerOff)
}

// unwatched is the progress of work that has no task.
type unwatched struct{}

func (unwatched) SetStep(string, uint64)  {}
func (unwatched) Progress(uint64, uint64) {}

func (m *Manager) startShutdown(request context.Context, u users.User, force bool, pre version.Precondition, what string, last func(context.Context) error) (*task.Task, error) {
	if err := pre.Check(m.Boot); err != nil {
		return nil, err
	}
	if err := m.checkCopies(); err != nil && !force {
		return nil, err
	}
	return m.Tasks.ForceStart(u.Name, what+" of the node", 0, func(ctx context.Context, t *task.Task) error {
		m.Rollout.Cancel()
		<-request.Done()
		return m.shutDown(ctx, u, t, last)
	})
}

// shutDown evacuates the node, and calls last, which powers it off or restarts it.
func (m *Manager) shutDown(ctx context.Context, u users.User, progress placement.Progress, last func(context.Context) error) error {
	defer m.Node.BeginGoingDown()()
	if !wait.Sleep(ctx, replyDelay) {
		return ctx.Err()
	}
	m.evacuate(ctx, u, progress)
	if err := ctx.Err(); err != nil {
		return err // last would shut down the VMs that are left
	}
	return last(ctx)
}

// evacuate migrates the HA VMs away from a node that is about to go down. VMs that cannot migrate are shut down
// with the node.
func (m *Manager) evacuate(ctx context.Context, u users.User, progress placement.Progress) {
	u.Expires = time.Time{} // the node goes down even if the credentials expire, so its migrations must go on too
	ctx, cancel := context.WithTimeout(ctx, evacuateTimeout)
	defer cancel()
	m.Drainer.Begin()
	if _, err := m.Drainer.Drain(ctx, u, v1.Drain{HAOnly: true}, progress); err != nil {
		m.Log.Logf(log.LevelWarn, "some HA VMs could not be migrated, and are restarted on other nodes: %v", err)
	}
}
