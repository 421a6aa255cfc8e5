package vms

import (
	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/version"
	"ringo/node/vm"
)

// Entry is a VM of this node or an HA VM, as one lookup has found it.
type Entry struct {
	v1.VM
	// Here is nil for an HA VM that is on no node, or on another.
	Here *vm.VM

	manager *Manager
	record  *state.VM // nil unless it is an HA VM
}

// Lookup finds a VM by its name or a selector, and checks a precondition on its version. It waits for nothing.
func (s *Manager) Lookup(name string, pre version.Precondition) (*Entry, error) {
	return s.lookup(name, pre, (*member.Member).VM)
}

// Find describes the VM that Lookup finds.
func (s *Manager) Find(name string) (v1.VM, error) {
	e, err := s.Lookup(name, nil)
	if err != nil {
		return v1.VM{}, err
	}
	return e.VM, nil
}

// Stored is a VM with its latest definition, and the store that has it.
type Stored struct {
	*Entry
	Text []byte
	// Parsed is nil for an HA VM whose definition this node cannot read.
	Parsed *bundle.VM
	Store  Store
}

// LookupStored is Lookup for a caller that reads or changes the definition. The store refuses a change if the VM has
// been changed since this call.
func (s *Manager) LookupStored(name string, pre version.Precondition) (*Stored, error) {
	e, err := s.lookup(name, pre, (*member.Member).Latest)
	if err != nil {
		return nil, err
	}
	if e.record != nil {
		text := []byte(e.record.Definition)
		parsed, _ := s.Node.Config.Bundle().ParseVM(text)
		return &Stored{Entry: e, Text: text, Parsed: parsed, Store: &clusterStore{e}}, nil
	}
	text, seen, err := s.Node.VMs.Text(e.Name)
	if err != nil {
		return nil, err
	}
	return &Stored{Entry: e, Text: text, Parsed: e.Here.Latest(), Store: &nodeStore{Entry: e, seen: seen}}, nil
}

// lookup reads an HA VM's record before it describes the VM. So a change that the precondition has not seen makes the
// record stale.
func (s *Manager) lookup(name string, pre version.Precondition, read func(*member.Member, string) *state.VM) (*Entry, error) {
	e := &Entry{manager: s, record: s.recordOf(name, read)}
	here, absent := s.Node.VMs.Find(name)
	if absent != nil && e.record == nil { // it may have become an HA VM and left this node just now
		e.record = s.recordOf(name, read)
	}
	switch {
	case absent == nil:
		e.Here, e.VM = here, s.Describe(here)
	case e.record != nil:
		e.VM = s.describeRecord(e.record)
	default:
		return nil, absent
	}
	return e, pre.Check(e.Version)
}

// recordOf returns the cluster's record of a VM, or nil. A local VM hides an HA VM of the same name.
func (s *Manager) recordOf(name string, read func(*member.Member, string) *state.VM) *state.VM {
	if s.Cluster.Member == nil {
		return nil
	}
	if v, absent := s.Node.VMs.Find(name); absent == nil && !v.IsHA() {
		return nil
	}
	return read(s.Cluster.Member, name)
}

// IsOn reports whether the VM is on at this node, or whether the cluster wants it on or has given it a node.
func (e *Entry) IsOn() bool {
	return e.Here != nil && vm.IsOn(e.Here.Status().State) || e.record != nil && (e.record.On || e.record.Owner != "")
}

// IsStarting reports whether the cluster wants the VM on, and it is not on this node.
func (e *Entry) IsStarting() bool { return e.Here == nil && e.record.On }

// CheckNotElsewhere fails for an HA VM that is on another node. A request for such a VM gets here only if it
// explicitly names this node.
func (e *Entry) CheckNotElsewhere() error {
	if e.Here == nil && e.manager.isOtherNode(e.record.Owner) {
		return errcode.Conflict.New("the VM "+e.Name+" is on node "+e.record.Owner, "send the request to that node, or name no node")
	}
	return nil
}

// CheckBound fails if the VM's placement rules exclude this node.
func (e *Entry) CheckBound() error { return e.manager.Cluster.CheckBound(e.record) }

// LookupHere is Lookup for an operation that needs the VM on this node.
func (s *Manager) LookupHere(name string, pre version.Precondition) (*vm.VM, error) {
	v, absent := s.Node.VMs.Find(name)
	if absent == nil && pre != nil {
		return v, pre.Check(s.Describe(v).Version)
	}
	if x := s.recordOf(name, (*member.Member).VM); absent != nil && x != nil && !x.On {
		return nil, errcode.NotFound.New("HA VM "+x.Name+" is off, and so on no node", "start it first; the cluster then chooses its node")
	}
	return v, absent
}

// IsRunning reports whether a VM is on or about to restart on this node, or is an HA VM that the cluster wants on.
func (s *Manager) IsRunning(name string) bool {
	if v, err := s.Node.VMs.Find(name); err == nil {
		if s := v.Status(); vm.IsOn(s.State) || !s.RestartAt.IsZero() {
			return true
		}
	}
	x := s.recordOf(name, (*member.Member).VM)
	return x != nil && x.On
}
