package define

import (
	"context"
	"fmt"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/vm/locate"
	"ringo/internal/release"
	"ringo/node/errdefs"
)

// FindLost returns a VM without HA of another member, provided that this member is lost.
func (s *Editor) FindLost(ctx context.Context, name string) (locate.Remote, error) {
	m, err := s.Cluster.Membership()
	if err != nil {
		return locate.Remote{}, err
	}
	if err := s.Node.Level().Require(release.Level05, "taking over the VM of a lost node"); err != nil {
		return locate.Remote{}, err
	}
	if err := m.CatchUp(ctx); err != nil {
		return locate.Remote{}, err
	}
	found := s.Locator.Remote(name)
	_, absent := s.Node.VMs.Identity(name)
	switch {
	case len(found) == 0 && m.VM(name) != nil:
		return locate.Remote{}, errcode.Conflict.New("the VM "+name+" is an HA VM, which the cluster restarts by itself", "start or migrate it as usual")
	case len(found) == 0 && absent == nil:
		return locate.Remote{}, errNodeAnswers(name, s.Cluster.Self)
	case len(found) == 0:
		return locate.Remote{}, fmt.Errorf("%w: %q", errdefs.ErrNoVM, name)
	case len(found) > 1:
		return locate.Remote{}, errcode.Conflict.New(fmt.Sprintf("the nodes %s and %s each have a VM %s", found[0].Node, found[1].Node, name),
			fmt.Sprintf("name it by its ID: %s or %s", found[0].Ref().Selector(), found[1].Ref().Selector()))
	case s.Locator.Answers(ctx, found[0].Node):
		return locate.Remote{}, errNodeAnswers(name, found[0].Node)
	}
	// A node that is only cut off may still complete that migration, and its destination would take the disks back.
	if to := s.Locator.Receiver(ctx, found[0].Identity.ID()); to != "" {
		return locate.Remote{}, errcode.Conflict.New("the VM "+name+" was migrating to the node "+to+", which still waits for it", "try again when that node has given up")
	}
	return found[0], m.CheckLost(found[0].Node)
}

func errNodeAnswers(name, node string) error {
	return errcode.Conflict.New("the VM "+name+" is on the node "+node+", which answers", "start or migrate it as usual")
}

// StartRecover starts a task that moves a VM without HA from its lost node to this one, with the disks that it has.
func (s *Editor) StartRecover(ctx context.Context, u users.User, name string, o v1.Recover) (*task.Task, error) {
	lost, err := s.FindLost(ctx, name)
	if err != nil {
		return nil, err
	}
	if _, absent := s.Node.VMs.Identity(lost.Name); absent == nil {
		return nil, errcode.Exists.New("another VM "+lost.Name+" is on this node, or is an HA VM", "rename that one, or choose another node")
	}
	d, err := s.Cluster.Member.CheckRecover(lost.LocalVM, o.Force)
	if err != nil {
		return nil, fault.WithoutLines(err, nil)
	}
	start := o.Start && !d.Template
	if start {
		if err := s.Node.VMs.Fits(d); err != nil {
			return nil, errcode.Conflict.New("the VM "+lost.Name+" cannot start on this node: "+fault.Summary(err), "choose another node")
		}
	}
	return s.Tasks.OfVM(lost.Name).Start(u.Name, "recover VM "+lost.Name+" from "+lost.Node, 0, func(ctx context.Context, t *task.Task) error {
		defer s.Events.Changed("volumes")
		err := func() error {
			defer s.Locks.VM(lost.Name)()
			return s.Cluster.Member.Recover(ctx, lost.Node, lost.LocalVM, o.Force)
		}()
		if err != nil {
			return err
		}
		if !start {
			t.SetResult(lost.Name + " is on " + s.Cluster.Self + " now, and off")
			return nil
		}
		if _, err := s.Power.Act(ctx, u, lost.Name, v1.ActionStart, nil); err != nil {
			return errcode.Conflict.New("the VM "+lost.Name+" is on "+s.Cluster.Self+" now, but does not start: "+fault.Summary(err), "")
		}
		t.SetResult(lost.Name + " runs on " + s.Cluster.Self + " now, and boots as after a power cut")
		return nil
	})
}
