package maintenance

import (
	"context"

	"ringo/api/v1"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/log"
)

// CheckLive lists what stands in the way of a live restart.
func (m *Manager) CheckLive() v1.LiveCheck {
	check := v1.LiveCheck{Obstacles: []v1.LiveObstacle{}}
	for _, o := range m.liveObstacles() {
		check.Obstacles = append(check.Obstacles, v1.LiveObstacle{Kind: o.Kind, Text: log.Printable(o.Text)})
	}
	return check
}

// liveObstacles adds the running tasks to the node's own obstacles, since the restart would end them.
func (m *Manager) liveObstacles() []node.Obstacle {
	all := m.Node.LiveObstacles()
	for _, t := range m.Tasks.List() {
		if t.State == v1.TaskRunning {
			all = append(all, node.Obstacle{Kind: "busy", Text: "the task " + t.ID + " runs: " + t.What})
		}
	}
	return all
}

// StartLiveRestart starts a task that restarts the node under its VMs. That waits for the end of request, so that the caller
// can answer first. The task ends only if it fails. pre applies to the node's version.
func (m *Manager) StartLiveRestart(request context.Context, u users.User, pre version.Precondition) (*task.Task, error) {
	if err := pre.Check(m.Boot); err != nil {
		return nil, err
	}
	if err := node.RefuseLive(m.liveObstacles()); err != nil {
		return nil, err
	}
	return m.Tasks.ForceStart(u.Name, "live restart of the node", 0, func(ctx context.Context, _ *task.Task) error {
		<-request.Done()
		m.Meter.Close() // which stores the plots
		if !wait.Sleep(ctx, replyDelay) {
			return ctx.Err()
		}
		return m.Node.RestartLive(ctx)
	})
}
