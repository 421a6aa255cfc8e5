package vms

import (
	"cmp"
	"context"
	"strings"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/control/backup/schedule"
	"ringo/control/cluster/peers"
	"ringo/control/node/load"
	"ringo/control/snapshots"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/node/vm"
)

// Manager describes the node's VMs, and the HA VMs that no node has.
type Manager struct {
	*Local
	Cluster   *peers.Cluster
	Users     *users.Registry
	Tasks     *task.Manager
	Boot      string // identifies this run of the node
	Snapshots *snapshots.Manager
	Meter     *load.Meter
	Scheduler *schedule.Scheduler
}

// List returns the VMs on this node.
func (s *Manager) List() (all []v1.VM) {
	offers := s.Cluster.Processors().Offers
	for _, v := range s.Node.VMs.List() {
		x := s.withoutLoad(v)
		x.Load, x.Usual, x.Barred = s.Meter.Of(v), s.Meter.Average(x.Name), s.incompatibleNodes(v, offers)
		all = append(all, x)
	}
	return all
}

// Find returns a VM on this node, or an HA VM that no node has.
func (s *Manager) Find(name string) (v1.VM, error) {
	v, err := s.Node.VMs.Find(name)
	if err != nil {
		return s.fromClusterState(name, err)
	}
	return s.Describe(v), nil
}

// FindChecked returns a VM like Find, and checks a precondition on its version.
func (s *Manager) FindChecked(name string, pre version.Precondition) (v1.VM, error) {
	x, err := s.Find(name)
	if err != nil {
		return x, err
	}
	return x, pre.Check(x.Version)
}

// Tags returns the tags of a VM's latest definition; none if there is no such VM here or in the cluster.
func (s *Manager) Tags(name string) []string {
	if v, err := s.Node.VMs.Find(name); err == nil {
		return v.Latest().Tags
	}
	return s.ClusterTags(name)
}

// ClusterTags returns the tags of an HA VM.
func (s *Manager) ClusterTags(name string) []string {
	if s.Cluster.Member == nil {
		return nil
	}
	if v := s.Cluster.Member.VM(name); v != nil && strings.Contains(v.Definition, "tags") { // avoids parsing most definitions
		if d, err := s.Node.VMs.Validate(v.Name, []byte(v.Definition)); err == nil {
			return d.Tags
		}
	}
	return nil
}

// IsHATemplate reports whether the named VM is a template in the cluster's
// state.
func (s *Manager) IsHATemplate(name string) bool {
	return s.Cluster.Member != nil && s.Cluster.Member.IsTemplate(s.Cluster.Member.VM(name))
}

// Details returns a VM like Find, together with its counters.
func (s *Manager) Details(name string) (v1.VMDetails, error) {
	v, err := s.Node.VMs.Find(name)
	if err != nil {
		x, err := s.fromClusterState(name, err)
		d := WithoutCounters(x)
		d.MissingCertificates, _ = s.missingCertificates(&x) // on an error, report none
		return d, err
	}
	return s.withCounters(v, s.Describe(v)), nil
}

// StartClone checks the precondition, and starts a task that clones a VM.
func (s *Manager) StartClone(u users.User, name string, to v1.Clone, pre version.Precondition, then snapshots.AfterClone) (*task.Task, error) {
	if _, err := s.FindChecked(name, pre); err != nil {
		return nil, err
	}
	return s.Snapshots.StartClone(u, name, to, then)
}

// Checked finds a VM on this node, and checks its version.
func (s *Manager) Checked(name string, pre version.Precondition) (*vm.VM, error) {
	v, err := s.Node.VMs.Find(name)
	if err != nil {
		return nil, err
	}
	return v, pre.Check(s.Describe(v).Version)
}

// CheckPlaced fails for an HA VM that is off, and thus on no node. Operations that need the VM on a node call it.
func (s *Manager) CheckPlaced(name string) error {
	if _, err := s.Node.VMs.Find(name); err != nil && s.Cluster.Member != nil {
		if ha := s.Cluster.Member.VM(name); ha != nil && !ha.On {
			return errcode.NotFound.New("HA VM "+name+" is off, and so on no node", "start it first; the cluster then chooses its node")
		}
	}
	return nil
}

// CheckNotElsewhere fails for an HA VM that is on another node. A request for such a VM gets here only if it
// explicitly names this node.
func (s *Manager) CheckNotElsewhere(name string) error {
	if _, err := s.Node.VMs.Find(name); err != nil && s.Cluster.Member != nil {
		if ha := s.Cluster.Member.VM(name); ha != nil && s.isOtherNode(ha.Owner) {
			return errcode.Conflict.New("the VM "+name+" is on node "+ha.Owner, "send the request to that node, or name no node")
		}
	}
	return nil
}

func (s *Manager) isOtherNode(owner string) bool { return owner != "" && owner != s.Cluster.Self }

// Unassigned returns an HA VM that is not on this node.
func (s *Manager) Unassigned(name string) (v1.VM, error) {
	_, none := s.Node.VMs.Find(name)
	if none == nil {
		return v1.VM{}, errcode.Conflict.New("this node has the VM "+name+" as its own", "")
	}
	return s.fromClusterState(name, none)
}

// fromClusterState describes a VM from the cluster's state, even if it has arrived on this node since the
// caller looked. The error is notFound if the state lacks it.
func (s *Manager) fromClusterState(name string, notFound error) (v1.VM, error) {
	if s.Cluster.Member == nil {
		return v1.VM{}, notFound
	}
	v := s.Cluster.Member.VM(name)
	if v == nil {
		return v1.VM{}, notFound
	}
	name = v.Name
	x := v1.VM{Name: name, State: v1.StateStopped, Protected: true, Definition: v1.Definition{Name: name, Memory: v.Memory, VCPUs: v.CPUs, Disks: []v1.DefinedDisk{}, NICs: []v1.DefinedNIC{}}}
	if d, err := s.Node.VMs.Validate(name, []byte(v.Definition)); err == nil {
		x.Definition = Definition(d)
	}
	if x.Hibernated = s.Node.VMs.IsHibernated(name); x.Hibernated {
		x.Reason = v1.ReasonHibernated
	}
	if v.On && s.isOtherNode(v.Owner) {
		x.Reason = "it is on node " + v.Owner
	} else if v.On {
		x.Reason = cmp.Or(s.Cluster.WhyUnplaced(name, nil), "about to start")
	}
	x.Status = s.statusInCluster(&x, v)
	Identify(&x, v.Identity)
	x.Version = s.Users.Keyed(version.Of("cluster", x.ID, x.Definition, v.On, v.Version))
	s.Scheduler.Describe(&x)
	return x, nil
}

// Watch publishes the changes of VMs until ctx ends.
func (s *Manager) Watch(ctx context.Context) {
	w := s.Node.VMs.Watch()
	defer w.Close()
	published := map[string]publishedVM{} // by name
	for {
		s.publishChanges(published)
		select {
		case <-w.C:
		case <-ctx.Done():
			return
		}
	}
}

// publishedVM is what the last event about a name has said.
type publishedVM struct{ id, version string }

func (s *Manager) publishChanges(published map[string]publishedVM) {
	defer s.Node.Log.Recover("the watch over the VMs")
	names, ids := map[string]bool{}, map[string]bool{}
	for _, v := range s.List() {
		names[v.Name], ids[v.ID] = true, true
		f := cmp.Or(v.FaultTolerance, &v1.FaultTolerance{})
		now := publishedVM{v.ID, v.Version + v.Waiting + v.Status.State + v.Status.Reason + f.State + f.Secondary}
		if published[v.Name] != now {
			published[v.Name] = now
			s.publish(v)
		}
	}
	for name, last := range published {
		if names[name] {
			continue
		}
		gone := v1.Gone{VM: name}
		if !ids[last.id] {
			gone.ID = last.id
		}
		delete(published, name)
		s.Events.Publish("vm "+name, v1.EventGone, gone)
	}
}

func (s *Manager) publish(v v1.VM) {
	if v.Definition.CloudInit == nil && v.Definition.Unattend == "" && v.Next == nil {
		s.Events.Publish("vm "+v.Name, v1.EventVM, v)
		return
	}
	s.Events.PublishSecret("vm "+v.Name, v1.EventVM, v, Redact(v))
}

// IsRunning reports whether a VM is on or about to restart on this node, or is an HA VM that the cluster wants on.
func (s *Manager) IsRunning(name string) bool {
	v, err := s.Node.VMs.Find(name)
	if err == nil {
		if s := v.Status(); vm.IsOn(s.State) || !s.RestartAt.IsZero() {
			return true
		}
	}
	if s.Cluster.Member == nil || err == nil && !v.IsHA() {
		return false
	}
	ha := s.Cluster.Member.VM(name)
	return ha != nil && ha.On
}

// HAVM returns the cluster's latest record of an HA VM, or nil if the VM is not an HA VM.
func (s *Manager) HAVM(name string) *state.VM {
	if s.Cluster.Member == nil {
		return nil
	}
	if v, err := s.Node.VMs.Find(name); err == nil && !v.IsHA() {
		return nil
	}
	return s.Cluster.Member.Latest(name)
}
