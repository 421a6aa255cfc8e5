package pools

import (
	"context"
	"errors"

	v1 "ringo/api/v1"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/node/install"
)

// StartBootDisk starts a task that gives the node a second boot disk: as a mirror, or in place of a lost one.
func (p *Manager) StartBootDisk(u users.User, d v1.NewBootDisk) (*task.Task, error) {
	r, err := install.Installer{Node: p.Node}.PlanReplacement(d)
	if err != nil {
		return nil, err
	}
	title := "replace a boot disk by " + d.Disk
	if p.Node.HasSingleBootDisk() {
		title = "mirror the boot disk to " + d.Disk
	}
	t, err := p.Tasks.Start(u.Name, title, 0, func(ctx context.Context, t *task.Task) error {
		report, err := r.Run(ctx)
		t.SetResult(report...)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return t, nil
}
