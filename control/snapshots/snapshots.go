package snapshots

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/control/event"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/internal/release"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/snapshot"
	"ringo/node/vm"
)

// Manager takes, reverts, changes and deletes snapshots, and clones VMs.
type Manager struct {
	Node   *node.Node
	Events *event.Feed
	Tasks  *task.Manager
	Locks  *version.Locks

	tables *Tables  // nil on a node without keys
	taking sync.Map // its keys are the nameOfVM of the snapshots that are being taken
}

// Tables has what the cluster records about the snapshots of each VM.
type Tables struct {
	Reverts, Labels replicated.Table
}

// NewManager makes a manager. tables is nil on a node without keys.
func NewManager(n *node.Node, events *event.Feed, tasks *task.Manager, locks *version.Locks, tables *Tables) *Manager {
	s := &Manager{Node: n, Events: events, Tasks: tasks, Locks: locks, tables: tables}
	if tables != nil {
		n.Snapshots.SetLabels(nodeLabels{s})
	}
	return s
}

// List returns a VM's snapshots, the oldest first.
func (s *Manager) List(vmName string) (all []v1.Snapshot, err error) {
	list, err := s.listLabelled(vmName)
	for _, x := range list {
		described := v1.Snapshot{
			Name: x.name, Made: x.Made, Memory: x.Memory, Takes: x.Takes, Backup: x.Backup, Notes: log.Printable(x.notes), Problem: log.Printable(x.Problem),
			WasOn: x.WasOn, DiskData: x.DiskData, LeftOut: log.Printable(strings.Join(x.LeftOut, "; ")), Expires: x.Expires,
			Checkpoint: snapshot.IsCheckpoint(x.Name),
		}
		if x.name != x.Name {
			described.StoredAs = x.Name
		}
		all = append(all, described)
	}
	r, _ := s.revertsOf(s.keysOf(vmName)...)
	drawTree(all, r.jumps(all))
	return all, err
}

// Support reports whether a VM can have snapshots.
func (s *Manager) Support(vmName string) (v1.SnapshotSupport, error) {
	maxName, obstacle, err := s.Node.Snapshots.Support(vmName)
	x := v1.SnapshotSupport{Possible: obstacle == nil, MaxName: maxName, Orphans: s.Node.Snapshots.Orphans(vmName)}
	if p, ok := errors.AsType[*bundle.Problem](obstacle); ok {
		x.Why = p.Msg
	} else if obstacle != nil {
		x.Why = advice.Text(obstacle)
	}
	return x, err
}

// Take makes a snapshot.
func (s *Manager) Take(ctx context.Context, vmName string, n v1.NewSnapshot, progress func(done uint64)) error {
	return s.take(ctx, vmName, n, nil, progress)
}

func (s *Manager) take(ctx context.Context, vmName string, n v1.NewSnapshot, q *snapshot.Quota, progress func(done uint64)) error {
	defer s.Events.Changed("volumes")
	stored, release, err := s.reserve(vmName, n.Name)
	if err != nil {
		return err
	}
	defer release()
	keep := time.Duration(n.Keep * float64(time.Second))
	err = s.Node.Snapshots.Take(ctx, vmName, stored, snapshot.Options{DisksOnly: n.DisksOnly, Notes: n.Notes, Keep: keep, Progress: progress, Quota: q})
	if err != nil || stored == n.Name {
		return err
	}
	defer s.lockNames(vmName)()
	if _, err := s.change(ctx, vmName, stored, v1.SnapshotChange{Name: n.Name}); err != nil {
		return fmt.Errorf("the snapshot was made, but has the name %s: %w", stored, err)
	}
	return nil
}

// quotaOf returns the quota for a user's snapshots, or nil for an administrator. tags returns the tags of a VM.
func quotaOf(u users.User, tags func(vm string) []string) *snapshot.Quota {
	switch {
	case u.Role == v1.RoleAdminister:
		return nil
	case len(u.Tags) == 0:
		return &snapshot.Quota{}
	}
	return &snapshot.Quota{Own: func(vm string) bool { return u.Sees(tags(vm)) }}
}

// StartTake starts a task that takes a snapshot, within the user's quota.
func (s *Manager) StartTake(u users.User, vmName string, n v1.NewSnapshot, tags func(vm string) []string) (*task.Task, error) {
	stored, err := s.storedForNew(vmName, n.Name)
	if err != nil {
		return nil, err
	}
	if err := s.Node.Snapshots.Check(vmName, stored, n.DisksOnly); err != nil {
		return nil, err
	}
	if n.Keep > 0 { // an earlier release would ignore the expiry
		if err := s.Node.Pools.Level().Require(release.Level04, "the expiry of a snapshot"); err != nil {
			return nil, err
		}
	}
	total := uint64(0)
	if v, err := s.Node.VMs.Find(vmName); err == nil { // else it is a stopped HA VM
		total = v.Definition().Memory
	}
	return s.Tasks.OfVM(vmName).Start(u.Name, fmt.Sprintf("snapshot %s of VM %s", n.Name, vmName), total, func(ctx context.Context, t *task.Task) error {
		err := s.take(ctx, vmName, n, quotaOf(u, tags), func(done uint64) { t.Progress(done, max(done, total)) })
		if err == nil {
			t.SetResult(s.leftOut(vmName, n.Name, "the snapshot leaves out ", !n.DisksOnly))
		}
		return err
	})
}

// leftOut returns a line for each disk that a snapshot omits. If wanted is set, it adds a line when the snapshot
// therefore has no memory either.
func (s *Manager) leftOut(vmName, name, prefix string, wanted bool) string {
	var lines []string
	all, _ := s.listLabelled(vmName) // the VM may be deleted by now
	if i := indexOf(all, name); i >= 0 {
		for _, disk := range all[i].LeftOut {
			lines = append(lines, prefix+disk)
		}
		if wanted && all[i].WasOn && !all[i].Memory {
			lines = append(lines, "so it has no memory either: after a revert the VM starts as after a power cut")
		}
	}
	return strings.Join(lines, "\n")
}

// Revert returns a VM to a snapshot.
func (s *Manager) Revert(ctx context.Context, vmName, name string, progress func(done uint64)) error {
	stored, err := s.Stored(vmName, name)
	if err != nil {
		return err
	}
	return s.revert(ctx, vmName, stored, nil, progress)
}

func (s *Manager) revert(ctx context.Context, vmName, stored string, keys []string, progress func(done uint64)) error {
	defer s.Events.Changed("volumes")
	if err := s.Node.Snapshots.RevertKeys(ctx, vmName, stored, keys, progress); err != nil {
		return err
	}
	s.noteRevert(vmName, stored)
	return nil
}

// StartRevert starts a task that reverts a VM to a snapshot. keys is as for snapshot.Manager.RevertKeys.
func (s *Manager) StartRevert(u users.User, vmName string, to Found, keys []string) (*task.Task, error) {
	if _, err := s.Node.VMs.Identity(vmName); err != nil {
		return nil, err
	}
	return s.Tasks.OfVM(vmName).Start(u.Name, fmt.Sprintf("revert VM %s to snapshot %s", vmName, to.Name), 0, func(ctx context.Context, t *task.Task) error {
		err := s.revert(ctx, vmName, to.Stored, keys, func(done uint64) { t.Progress(done, done) })
		if err == nil {
			t.SetResult(s.leftOut(vmName, to.Name, "not reverted, since the snapshot leaves it out: ", false))
		}
		return err
	})
}

// Adopt assigns the snapshots of deleted VMs to a VM of the same name.
func (s *Manager) Adopt(vmName string) error {
	defer s.Events.Changed("volumes")
	return s.Node.Snapshots.Adopt(vmName)
}

// Delete removes a snapshot.
func (s *Manager) Delete(vmName, name string) error {
	defer s.Events.Changed("volumes")
	stored, err := s.Stored(vmName, name)
	if err != nil {
		return err
	}
	if err := s.dropOverruled(vmName); err != nil {
		return err
	}
	if err := s.Node.Snapshots.Delete(vmName, stored); err != nil {
		return err
	}
	if s.Node.Snapshots.Count(vmName) == 0 && len(s.Node.Pools.Unusable()) == 0 {
		identity, _ := s.Node.VMs.Identity(vmName) // the snapshots of a deleted VM go by its name
		s.Forget(vmName, identity)
	}
	return nil
}

// NoAutostart is the note in a task's result that a VM's copy has autostart turned off.
const NoAutostart = "it does not start with the node until autostart is turned on, since its original may run"

// CloneResult returns the result text of a task that has made a clone.
func CloneResult(c *snapshot.Clone, noAutostart bool) string {
	lines := slices.Clone(c.Notes())
	if noAutostart {
		lines = append(lines, NoAutostart)
	}
	return strings.Join(lines, "\n")
}

// AfterClone is an additional step at the end of a clone's task. volumes lists the clone's volumes.
type AfterClone func(ctx context.Context, t *task.Task, volumes []string) error

// StartClone starts a task that copies a VM and its volumes. then may be nil.
func (s *Manager) StartClone(u users.User, vmName string, to v1.Clone, then AfterClone) (*task.Task, error) {
	stored, err := s.Stored(vmName, to.Snapshot)
	if err != nil {
		return nil, err
	}
	c, err := s.Node.Clones.Clone(vmName, to.Name, snapshot.CloneOptions{Snapshot: stored, Pool: to.Pool, Linked: to.Linked, Decrypt: to.Decrypt})
	if err != nil {
		return nil, err
	}
	c.KeepTPM = to.KeepTPM
	total := c.Size()
	t, err := s.Tasks.OfVM(vmName).Start(u.Name, "clone "+vmName+" to "+to.Name, total, func(ctx context.Context, t *task.Task) error {
		defer s.Events.Changed("volumes")
		err := c.Run(ctx, func(done uint64) { t.Progress(done, max(done, total)) })
		if err == nil && then != nil {
			err = then(ctx, t, c.Volumes())
		}
		if err == nil {
			t.SetResult(CloneResult(c, !c.Source().Template))
		}
		return err
	})
	if err != nil {
		c.Close()
	}
	return t, err
}

// Hibernate saves the memory of a VM within the user's quota, and powers it off.
func (s *Manager) Hibernate(ctx context.Context, u users.User, v *vm.VM, tags func(vm string) []string, progress func(done uint64)) error {
	defer s.Events.Changed("volumes")
	return s.Node.Hibernation.Hibernate(ctx, v, snapshot.Options{Progress: progress, Quota: quotaOf(u, tags)})
}
