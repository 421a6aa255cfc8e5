package control

import (
	"context"
	"errors"
	"fmt"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/control/event"
	"ringo/control/task"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/snapshot"
)

// Snapshots has the operations on snapshots and clones.
type Snapshots struct {
	node    *node.Node
	events  *event.Feed
	tasks   *task.Manager
	reverts reverts
}

// List returns a VM's snapshots, the oldest first.
func (s *Snapshots) List(vmName string) (all []v1.Snapshot, err error) {
	list, err := s.node.Snapshots.List(vmName)
	for _, x := range list {
		all = append(all, v1.Snapshot{
			Name: x.Name, Made: x.Made, Memory: x.Memory, Takes: x.Takes, Backup: x.Backup, Notes: log.Printable(x.Notes), Problem: log.Printable(x.Problem),
		})
	}
	s.reverts.markParent(vmName, all)
	return all, err
}

// Support reports whether a VM can have snapshots.
func (s *Snapshots) Support(vmName string) (v1.SnapshotSupport, error) {
	maxName, obstacle, err := s.node.Snapshots.Support(vmName)
	x := v1.SnapshotSupport{Possible: obstacle == nil, MaxName: maxName, Orphans: s.node.Snapshots.Orphans(vmName)}
	if p, ok := errors.AsType[*bundle.Problem](obstacle); ok {
		x.Why = p.Msg
	} else if obstacle != nil {
		x.Why = obstacle.Error()
	}
	return x, err
}

// Take makes a snapshot.
func (s *Snapshots) Take(ctx context.Context, vmName string, n v1.NewSnapshot, progress func(done uint64)) error {
	return s.take(ctx, vmName, n, nil, progress)
}

func (s *Snapshots) take(ctx context.Context, vmName string, n v1.NewSnapshot, q *snapshot.Quota, progress func(done uint64)) error {
	defer s.events.Changed("volumes")
	return s.node.Snapshots.Take(ctx, vmName, n.Name, snapshot.Options{DisksOnly: n.DisksOnly, Notes: n.Notes, Progress: progress, Quota: q})
}

// quotaOf returns the limits of a user's snapshots. tags returns those of a VM.
func quotaOf(u User, tags func(vm string) []string) *snapshot.Quota {
	switch {
	case u.Role == v1.RoleAdminister:
		return nil
	case len(u.Tags) == 0:
		return &snapshot.Quota{}
	}
	return &snapshot.Quota{Own: func(vm string) bool { return u.Sees(tags(vm)) }}
}

// StartTake is Take as a task, within the user's quota.
func (s *Snapshots) StartTake(u User, vmName string, n v1.NewSnapshot, tags func(vm string) []string) (*task.Task, error) {
	if err := s.node.Snapshots.Check(vmName, n.Name, n.DisksOnly); err != nil {
		return nil, err
	}
	total := uint64(0)
	if v, err := s.node.VMs.Find(vmName); err == nil { // else it is a stopped HA VM
		total = v.Definition().Memory
	}
	return s.tasks.OfVM(vmName).Start(u.Name, fmt.Sprintf("snapshot %s of VM %s", n.Name, vmName), total, func(ctx context.Context, t *task.Task) error {
		return s.take(ctx, vmName, n, quotaOf(u, tags), func(done uint64) { t.Progress(done, max(done, total)) })
	})
}

// Revert returns a VM to a snapshot.
func (s *Snapshots) Revert(ctx context.Context, vmName, name string, progress func(done uint64)) error {
	defer s.events.Changed("volumes")
	err := s.node.Snapshots.Revert(ctx, vmName, name, progress)
	if err == nil {
		s.reverts.note(vmName, name)
	}
	return err
}

// StartRevert is Revert as a task.
func (s *Snapshots) StartRevert(u User, vmName, name string) (*task.Task, error) {
	if _, err := s.node.VMs.Identity(vmName); err != nil {
		return nil, err
	}
	return s.tasks.OfVM(vmName).Start(u.Name, fmt.Sprintf("VM %s revert to snapshot %s", vmName, name), 0, func(ctx context.Context, t *task.Task) error {
		return s.Revert(ctx, vmName, name, func(done uint64) { t.Progress(done, done) })
	})
}

// Adopt assigns the snapshots of deleted VMs to a VM of the same name.
func (s *Snapshots) Adopt(vmName string) error {
	defer s.events.Changed("volumes")
	return s.node.Snapshots.Adopt(vmName)
}

// Delete removes a snapshot.
func (s *Snapshots) Delete(vmName, name string) error {
	defer s.events.Changed("volumes")
	err := s.node.Snapshots.Delete(vmName, name)
	if err == nil && s.node.Snapshots.Count(vmName) == 0 {
		s.reverts.forget(vmName)
	}
	return err
}

// noAutostart is in the result of a task that has made a copy of a VM.
const noAutostart = "it does not start with the node until autostart is turned on, since its original may run"

// startClone copies a VM and its volumes in a task.
func (s *Snapshots) startClone(u User, vmName string, to v1.Clone) (*task.Task, error) {
	c, err := s.node.Snapshots.Clone(vmName, to.Name)
	if err != nil {
		return nil, err
	}
	c.KeepTPM = to.KeepTPM
	total := c.Size()
	t, err := s.tasks.OfVM(vmName).Start(u.Name, "clone "+vmName+" to "+to.Name, total, func(ctx context.Context, t *task.Task) error {
		defer s.events.Changed("volumes")
		err := c.Run(ctx, func(done uint64) { t.Progress(done, max(done, total)) })
		if err == nil {
			t.SetResult(noAutostart)
		}
		return err
	})
	if err != nil {
		c.Close()
	}
	return t, err
}
