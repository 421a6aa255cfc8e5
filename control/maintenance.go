package control

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/internal/wait"
	"ringo/node/log"
)

const (
	// evacuateTimeout is how long a node that powers off tries to migrate its HA VMs away.
	evacuateTimeout = 10 * time.Minute
	// replyDelay lets an answer reach its client before the node goes down, even if TCP has to
	// retransmit it.
	replyDelay = 500 * time.Millisecond
)

// Maintenance takes the node out of service: drain, power-off and restart.
type Maintenance struct {
	*env
	overview   *Overview
	migrations *Migrations
	updater    *Updater
}

// StartDrain puts the node into maintenance mode, and migrates its HA VMs away in a task. With
// Check it only runs their prechecks, and checkCopies unless Force is set.
func (m *Maintenance) StartDrain(ctx context.Context, u User, d v1.Drain) (*task.Task, error) {
	if _, err := m.membership(); err != nil {
		return nil, err
	}
	what := "look whether " + m.keys.Name + " can be drained"
	if !d.Check {
		what = "drain " + m.keys.Name
		if err := m.setMode(ctx, true); err != nil {
			return nil, err
		}
	}
	return m.local.Tasks.ForceStart(u.Name, what, 0, func(ctx context.Context, t *task.Task) error {
		err := m.drain(ctx, u, t.Progress, d.Check)
		switch sole := m.checkCopies(); {
		case sole == nil:
		case !d.Check || d.Force:
			t.SetResult("warning: " + fault.Summary(sole))
		case err == nil:
			err = sole
		default:
			err = fault.New(fault.Conflict, fault.Summary(err)+"\n"+fault.Summary(sole), "")
		}
		return err
	})
}

// checkCopies fails if volumes of cluster pools would be unavailable while this node is down.
func (m *Maintenance) checkCopies() error {
	const shown = 5
	names := m.local.Volumes.OnlyOn(m.keys.Name)
	if len(names) == 0 {
		return nil
	}
	if more := len(names) - shown; more > 0 {
		names = append(names[:shown], fmt.Sprintf("and %d more", more))
	}
	return fault.New(fault.Conflict,
		fmt.Sprintf("a disk of node %s has the only current copy of %s; VMs cannot use that while the node is down", m.keys.Name, strings.Join(names, ", ")),
		"wait for the resync, add a copy with ringoctl volume copies, or force it")
}

// Resume ends maintenance mode.
func (m *Maintenance) Resume(ctx context.Context) error { return m.setMode(ctx, false) }

func (m *Maintenance) setMode(ctx context.Context, on bool) error {
	return m.commit(ctx, func(ctx context.Context, c *member.Member) error { return c.SetMaintenance(ctx, c.Self(), on) })
}

// StartPowerOff evacuates the node and powers it off, in a task. That waits for the end of request,
// so that the caller can answer first. pre applies to the node's version. force skips checkCopies.
func (m *Maintenance) StartPowerOff(request context.Context, u User, force bool, pre version.Precondition) (*task.Task, error) {
	return m.startShutdown(request, u, force, pre, "poweroff", m.node.PowerOff)
}

// StartRestart is StartPowerOff for a restart.
func (m *Maintenance) StartRestart(request context.Context, u User, force bool, pre version.Precondition) (*task.Task, error) {
	return m.startShutdown(request, u, force, pre, "restart", m.node.Restart)
}

// PowerButton evacuates the node and powers it off. Nobody can be asked, so a failed checkCopies is
// only logged. It returns if the machine stays on.
func (m *Maintenance) PowerButton(ctx context.Context) error {
	if err := m.checkCopies(); err != nil {
		m.local.Log.Logf(log.LevelWarn, "%s", fault.Summary(err))
	}
	m.updater.cancel()
	return m.shutDown(ctx, m.systemUser(), func(_, _ uint64) {}, m.node.PowerOff)
}

func (m *Maintenance) startShutdown(request context.Context, u User, force bool, pre version.Precondition, what string, last func(context.Context) error) (*task.Task, error) {
	if err := pre.Check(m.local.boot); err != nil {
		return nil, err
	}
	if err := m.checkCopies(); err != nil && !force {
		return nil, err
	}
	return m.local.Tasks.ForceStart(u.Name, what+" of the node", 0, func(ctx context.Context, t *task.Task) error {
		m.updater.cancel()
		<-request.Done()
		return m.shutDown(ctx, u, t.Progress, last)
	})
}

// shutDown evacuates the node, and calls last, which powers it off or restarts it.
func (m *Maintenance) shutDown(ctx context.Context, u User, progress func(done, total uint64), last func(context.Context) error) error {
	defer m.node.BeginGoingDown()()
	if !wait.Sleep(ctx, replyDelay) {
		return ctx.Err()
	}
	m.evacuate(ctx, u, progress)
	if err := ctx.Err(); err != nil {
		return err // last would shut down the VMs that are left
	}
	return last(ctx)
}

// evacuate drains a node that is about to go down. VMs that stay are shut down with it.
func (m *Maintenance) evacuate(ctx context.Context, u User, progress func(done, total uint64)) {
	u.Expires = time.Time{} // the node goes down even if the credentials expire, so its migrations must go on too
	ctx, cancel := context.WithTimeout(ctx, evacuateTimeout)
	defer cancel()
	if err := m.drain(ctx, u, progress, false); err != nil {
		m.local.Log.Logf(log.LevelWarn, "some HA VMs could not be migrated, and are restarted on other nodes: %v", err)
	}
}
