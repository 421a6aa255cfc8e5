package maintenance

import (
	"cmp"
	"context"

	"ringo/api/v1"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/log"
)

// CheckLive lists what stands in the way of a live restart, for which the VMs in shutDown are shut down.
func (m *Manager) CheckLive(shutDown []string) (v1.LiveCheck, error) {
	return m.checkLive(shutDown, "")
}

// checkLive leaves out the task with the ID own.
func (m *Manager) checkLive(shutDown []string, own string) (v1.LiveCheck, error) {
	check := v1.LiveCheck{Obstacles: []v1.LiveObstacle{}}
	all, err := m.liveObstacles(shutDown, own)
	for _, o := range all {
		check.Obstacles = append(check.Obstacles, v1.LiveObstacle{Kind: o.Kind, Text: log.Printable(o.Text)})
	}
	return check, err
}

// liveObstacles adds the running tasks to the node's own obstacles, since the restart would end them.
func (m *Manager) liveObstacles(shutDown []string, own string) ([]node.Obstacle, error) {
	all, err := m.Node.LiveObstacles(shutDown...)
	for _, t := range m.Tasks.List() {
		if t.State == v1.TaskRunning && t.ID != own {
			all = append(all, node.Obstacle{Kind: v1.ObstacleBusy, Text: "the task " + t.ID + " runs: " + t.What})
		}
	}
	return all, err
}

// StartLiveRestart starts a task that restarts the node under its VMs. That waits for the end of request, so that the caller
// can answer first. The task ends only if it fails. pre applies to the node's version.
func (m *Manager) StartLiveRestart(request context.Context, u users.User, shutDown []string, pre version.Precondition) (*task.Task, error) {
	if err := pre.Check(m.Boot); err != nil {
		return nil, err
	}
	obstacles, err := m.liveObstacles(shutDown, "")
	if err := cmp.Or(err, node.RefuseLive(obstacles)); err != nil {
		return nil, err
	}
	return m.Tasks.ForceStart(u.Name, "live restart of the node", 0, func(ctx context.Context, _ *task.Task) error {
		<-request.Done()
		return m.restartLive(ctx, shutDown)
	})
}

func (m *Manager) restartLive(ctx context.Context, shutDown []string) error {
	m.Meter.Close() // which stores the plots
	if !wait.Sleep(ctx, replyDelay) {
		return ctx.Err()
	}
	return m.Node.RestartLive(ctx, shutDown...)
}
