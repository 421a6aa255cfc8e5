package vms

import (
	"maps"
	"slices"

	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/node/vm"
)

// incompatibleNodes are the nodes that lack a CPU feature which a running HA VM has seen.
func (s *Manager) incompatibleNodes(v *vm.VM, offers map[string]cpuid.Baseline) (names []string) {
	if st := v.Status().State; !v.IsHA() || st != hv.StateRunning && st != hv.StatePaused {
		return nil
	}
	self := s.Cluster.Self
	here, known := offers[self]
	seen, nested := v.CPU(), v.Machine().Nested()
	for _, name := range slices.Sorted(maps.Keys(offers)) {
		switch offer := offers[name]; {
		case name == self:
		case cpuid.NestingLacks(offer.Nested, nested) != "",
			seen != nil && offer.Takes(*seen) != "",
			seen == nil && known && !offer.SameProcessor(here): // it sees the host's processor
			names = append(names, name)
		}
	}
	return names
}

// CompleteStatus gives a status to each VM of a cluster's list that has none. These are the VMs of earlier members,
// and the VMs that no node has described. answered has the members whose VMs are in the list.
func (s *Manager) CompleteStatus(all []v1.VM, answered map[string][]v1.VM) {
	var silent []v1.Member
	for _, node := range s.Cluster.OtherNodes() {
		if _, ok := answered[node]; !ok {
			silent = append(silent, v1.Member{Name: node, Problem: "it does not answer"})
		}
	}
	for i := range all {
		x := &all[i]
		if x.Protected && x.Version == "" { // no node has described it
			x.Status = statusOf(x, s.situationOf(s.Cluster.Member.VM(x.Name), silent))
		} else {
			x.Status = statusOf(x, situation{})
		}
	}
}

// statusInCluster returns the status of an HA VM that is not on this node, without asking another.
func (s *Manager) statusInCluster(x *v1.VM, ha *state.VM) v1.VMStatus {
	if ha.On && s.isOtherNode(ha.Owner) {
		return v1.VMStatus{State: v1.StatusUnknown, Reason: "it is on node " + ha.Owner}
	}
	return statusOf(x, s.situationOf(ha, nil))
}

// situationOf returns the situation of an HA VM that no node has described. ha is nil if it has just been deleted.
func (s *Manager) situationOf(ha *state.VM, silent []v1.Member) situation {
	if ha == nil || !ha.On {
		return situation{}
	}
	return situation{wanted: ha, unplaced: s.Cluster.WhyUnplaced(ha.Name, silent), noQuorum: !s.Cluster.Leased()}
}
