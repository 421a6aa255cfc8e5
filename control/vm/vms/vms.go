package vms

import (
	"cmp"
	"slices"
	"strings"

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

	versions versions
}

// List returns the VMs on this node.
func (s *Manager) List() []v1.VM { return s.describeAll(s.Node.VMs.List()) }

// ListWithoutHA is List without the HA VMs.
func (s *Manager) ListWithoutHA() []v1.VM {
	return s.describeAll(slices.DeleteFunc(s.Node.VMs.List(), (*vm.VM).IsHA))
}

func (s *Manager) describeAll(vms []*vm.VM) []v1.VM {
	if len(vms) == 0 {
		return nil
	}
	incompatible := s.incompatibilities()
	all := slices.Grow([]v1.VM(nil), len(vms))
	for _, v := range vms {
		x := s.withoutLoad(v)
		s.addLoad(&x, v, incompatible)
		all = append(all, x)
	}
	return all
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
	return s.TagsOfRecord(s.Cluster.Member.VM(name))
}

// TagsOfRecord returns the tags of an HA VM, which may be nil.
func (s *Manager) TagsOfRecord(v *state.VM) []string {
	if v != nil && strings.Contains(v.Definition, "tags") { // avoids parsing most definitions
		return s.Cluster.Member.LabelsOf(v).Tags
	}
	return nil
}

// StorageOfRecord returns the bytes of the volumes that an HA VM's disks write to.
func (s *Manager) StorageOfRecord(v *state.VM) uint64 {
	if len(v.Volumes) == 0 {
		return 0
	}
	d := s.Cluster.Member.DefinitionOf(v)
	if d == nil {
		return 0
	}
	return s.storageOf(new(Definition(d)))
}

// Details returns a VM like Find, together with its counters.
func (s *Manager) Details(name string) (v1.VMDetails, error) {
	e, err := s.Lookup(name, nil)
	if err != nil {
		return v1.VMDetails{}, err
	}
	if e.Here != nil {
		return s.withCounters(e.Here, e.VM), nil
	}
	d := WithoutCounters(e.VM)
	d.MissingCertificates, _ = s.missingCertificates(&e.VM) // on an error, report none
	return d, nil
}

// StartClone checks the precondition, and starts a task that clones a VM.
func (s *Manager) StartClone(u users.User, name string, to v1.Clone, pre version.Precondition, then snapshots.AfterClone) (*task.Task, error) {
	if _, err := s.Lookup(name, pre); err != nil {
		return nil, err
	}
	return s.Snapshots.StartClone(u, name, to, then)
}

func (s *Manager) isOtherNode(owner string) bool { return owner != "" && owner != s.Cluster.Self }

// DescribeRecord describes an HA VM from the cluster's state, even if it is on this node. ok is false if the state lacks
// it.
func (s *Manager) DescribeRecord(name string) (x v1.VM, ok bool) {
	v := s.Cluster.Member.VM(name)
	if v == nil {
		return v1.VM{}, false
	}
	return s.describeRecord(v), true
}

func (s *Manager) describeRecord(v *state.VM) v1.VM {
	name := v.Name
	x := v1.VM{Name: name, State: v1.StateStopped, Protected: true, Definition: v1.Definition{Name: name, Memory: v.Memory, VCPUs: v.CPUs, Disks: []v1.DefinedDisk{}, NICs: []v1.DefinedNIC{}}}
	if d := s.Cluster.Member.DefinitionOf(v); d != nil {
		x.Definition = Definition(d)
		x.Storage = s.storageOf(&x.Definition)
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
	return x
}
