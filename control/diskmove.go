package control

import (
	"context"
	"errors"
	"fmt"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/node/diskmove"
	"ringo/node/errdefs"
)

// MoveDisk moves a disk of a VM on this node to another backend, and waits for the end.
func (l *Local) MoveDisk(ctx context.Context, name string, disk int, to v1.DiskMove) error {
	m, err := l.planDiskMove(name, disk, to)
	if err != nil {
		return err
	}
	defer l.Events.Changed("volumes")
	return m.Run(ctx, func(_, _ uint64) {})
}

func (l *Local) planDiskMove(name string, disk int, to v1.DiskMove) (*diskmove.Move, error) {
	if min(len(to.Volume), 1)+min(len(to.SAN), 1)+min(len(to.Device), 1) != 1 {
		return nil, fault.New(fault.Invalid, "the request does not name one destination", "give one of volume, san and device")
	}
	return l.node.DiskMoves.Plan(name, disk, diskmove.Options(to))
}

// StartDiskMove is Local.MoveDisk as a task.
func (s *VMs) StartDiskMove(u User, name string, disk int, to v1.DiskMove, pre version.Precondition) (*task.Task, error) {
	l := s.local
	defer l.lockVM(name)()
	if _, err := s.checked(name, pre); errors.Is(err, errdefs.ErrNoVM) && s.member != nil && s.member.VM(name) != nil {
		return nil, fault.New(fault.Conflict, "the protected VM "+name+" does not run on this node", "start it first, and ask the node that has it")
	} else if err != nil {
		return nil, err
	}
	m, err := l.planDiskMove(name, disk, to)
	if err != nil {
		return nil, err
	}
	what := fmt.Sprintf("move disk %d of VM %s to %s", disk, name, m.To.Source())
	t, err := l.Tasks.OfVM(name).Start(u.Name, what, m.Info().Size, func(ctx context.Context, t *task.Task) error {
		defer l.Events.Changed("volumes")
		return m.Run(ctx, t.Progress)
	})
	if err != nil {
		m.Close()
	}
	return t, err
}
