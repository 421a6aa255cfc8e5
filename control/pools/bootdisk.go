package pools

import (
	"context"
	"errors"

	v1 "ringo/api/v1"
	"ringo/control/task"
	"ringo/control/users"
	"ringo/node/install"
)

// StartBootDisk starts a task that replaces a lost boot disk on a node that boots from two disks.
func (p *Manager) StartBootDisk(u users.User, d v1.NewBootDisk) (*task.Task, error) {
	r, err := install.Installer{Node: p.Node}.PlanReplacement(d)
	if err != nil {
		return nil, err
	}
	t, err := p.Tasks.Start(u.Name, "replace a boot disk by "+d.Disk, 0, func(ctx context.Context, t *task.Task) error {
		report, err := r.Run(ctx)
		t.SetResult(report...)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return t, nil
}
