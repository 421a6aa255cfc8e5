package control

import (
	"cmp"
	"context"
	"strings"

	v1 "ringo/api/v1"
	"ringo/control/backupjob"
	"ringo/control/fault"
	"ringo/control/load"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/node/vm"
)

// VMs describes the node's VMs, and applies actions to them.
type VMs struct {
	*env
	exports *Exports
	meter   *load.Meter
	ha      *HA
	backups *backupjob.Scheduler
}

// List returns the VMs on this node.
func (s *VMs) List() (all []v1.VM) {
	offers := s.processors().Offers
	for _, v := range s.node.VMs.List() {
		x := s.withoutLoad(v)
		x.Load, x.Usual, x.Barred = s.meter.Of(v), s.meter.Average(x.Name), s.incompatibleNodes(v, offers)
		all = append(all, x)
	}
	return all
}

// Find returns a VM on this node, or an HA VM that no node has.
func (s *VMs) Find(name string) (v1.VM, error) {
	v, err := s.node.VMs.Find(name)
	if err != nil {
		return s.fromClusterState(name, err)
	}
	return s.describe(v), nil
}

// Tags returns the tags of a VM's latest definition; none if there is no such VM here or in the cluster.
func (s *VMs) Tags(name string) []string {
	if v, err := s.node.VMs.Find(name); err == nil {
		return cmp.Or(v.Next(), v.Definition()).Tags
	}
	if s.member == nil {
		return nil
	}
	if v := s.member.VM(name); v != nil && strings.Contains(v.Definition, "tags") { // saves parsing most
		if d, err := s.node.VMs.Validate(name, []byte(v.Definition)); err == nil {
			return d.Tags
		}
	}
	return nil
}

// Details is Find with the VM's counters.
func (s *VMs) Details(name string) (v1.VMDetails, error) {
	v, err := s.node.VMs.Find(name)
	if err != nil {
		x, err := s.fromClusterState(name, err)
		d := emptyDetails(x)
		d.MissingCertificates, _ = s.local.missingCertificates(&x) // unknown is none
		return d, err
	}
	return s.local.withCounters(v, s.describe(v)), nil
}

// Act applies one of v1's actions. The cluster starts and stops HA VMs.
func (s *VMs) Act(ctx context.Context, u User, name, action string, pre version.Precondition) (v1.VM, error) {
	defer s.local.lockVM(name)()
	v, err := s.node.VMs.Find(name)
	if err != nil {
		return s.actUnassigned(ctx, u, name, action, pre)
	}
	if err := pre.Check(s.describe(v).Version); err != nil {
		return v1.VM{}, err
	}
	if action == v1.ActionStart {
		s.exports.yield(name)
	}
	if v.IsHA() && action == v1.ActionStop {
		err = s.ha.setRunning(ctx, u, name, false)
	} else {
		err = actions[action](v)
	}
	if err != nil {
		return v1.VM{}, err
	}
	return s.describe(v), nil
}

// actUnassigned is Act for an HA VM that no node has.
func (s *VMs) actUnassigned(ctx context.Context, u User, name, action string, pre version.Precondition) (v1.VM, error) {
	x, err := s.unassigned(name)
	if err == nil {
		err = pre.Check(x.Version)
	}
	switch {
	case err != nil:
		return v1.VM{}, err
	case action != v1.ActionStart && action != v1.ActionStop:
		return v1.VM{}, fault.New(fault.Conflict, "the VM "+name+" is off", "start it first")
	}
	if err := s.ha.setRunning(ctx, u, name, action == v1.ActionStart); err != nil {
		return v1.VM{}, err
	}
	return s.Find(name)
}

// StartClone copies a stopped or paused VM in a task.
func (s *VMs) StartClone(u User, name string, to v1.Clone, pre version.Precondition) (*task.Task, error) {
	v, err := s.Find(name)
	if err == nil {
		err = pre.Check(v.Version)
	}
	if err != nil {
		return nil, err
	}
	return s.local.Snapshots.startClone(u, name, to)
}

// checked finds a VM on this node, and checks its version.
func (s *VMs) checked(name string, pre version.Precondition) (*vm.VM, error) {
	v, err := s.node.VMs.Find(name)
	if err != nil {
		return nil, err
	}
	return v, pre.Check(s.describe(v).Version)
}

// unassigned returns an HA VM that is not on this node.
func (s *VMs) unassigned(name string) (v1.VM, error) {
	_, none := s.node.VMs.Find(name)
	if none == nil {
		return v1.VM{}, fault.New(fault.Conflict, "this node has the VM "+name+" as its own", "")
	}
	return s.fromClusterState(name, none)
}

// fromClusterState describes a VM from the cluster's state, even if it has arrived on this node since the
// caller looked. The error is notFound if the state lacks it.
func (s *VMs) fromClusterState(name string, notFound error) (v1.VM, error) {
	if s.member == nil {
		return v1.VM{}, notFound
	}
	v := s.member.VM(name)
	if v == nil {
		return v1.VM{}, notFound
	}
	x := v1.VM{Name: name, State: v1.StateStopped, Protected: true, Definition: v1.Definition{Name: name, Memory: v.Memory, VCPUs: v.CPUs, Disks: []v1.DefinedDisk{}, NICs: []v1.DefinedNIC{}}}
	if d, err := s.node.VMs.Validate(name, []byte(v.Definition)); err == nil {
		x.Definition = definition(d)
	}
	if v.On {
		x.Reason = cmp.Or(s.whyUnplaced(name, nil), "about to start")
	}
	x.Version = s.keyed(version.Of("cluster", x.Definition, v.On, v.Version))
	s.backups.Describe(&x)
	return x, nil
}

// watch publishes the changes of VMs until ctx ends.
func (s *VMs) watch(ctx context.Context) {
	w := s.node.VMs.Watch()
	defer w.Close()
	published := map[string]string{} // versions by name
	for {
		s.publishChanges(published)
		select {
		case <-w.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *VMs) publishChanges(published map[string]string) {
	defer s.node.Log.Recover("the watch over the VMs")
	exists := map[string]bool{}
	for _, v := range s.List() {
		exists[v.Name] = true
		if now := v.Version + v.Waiting; published[v.Name] != now {
			published[v.Name] = now
			s.publish(v)
		}
	}
	for name := range published {
		if !exists[name] {
			delete(published, name)
			s.local.Events.Publish("vm "+name, v1.EventGone, v1.Gone{VM: name})
		}
	}
}

func (s *VMs) publish(v v1.VM) {
	if v.Definition.CloudInit == nil && v.Next == nil {
		s.local.Events.Publish("vm "+v.Name, v1.EventVM, v)
		return
	}
	s.local.Events.PublishSecret("vm "+v.Name, v1.EventVM, v, RedactVM(v))
}
