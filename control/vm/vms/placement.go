package vms

import (
	"maps"
	"reflect"
	"slices"

	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/node/vm"
)

// incompatibilities compares the processors that guests have seen with the members' offers. Most VMs of a list have seen
// the same, so it remembers the results.
type incompatibilities struct {
	self   string
	offers map[string]cpuid.Baseline
	known  []incompatibility
}

type incompatibility struct {
	seen   *cpuid.Baseline // nil: the host's processor
	nested []string
	nodes  []string
}

func (s *Manager) incompatibilities() *incompatibilities {
	return &incompatibilities{self: s.Cluster.Self, offers: s.Cluster.Processors().Offers}
}

// nodesFor returns the members to which a running HA VM cannot migrate, because they lack CPU features that it has seen.
func (x *incompatibilities) nodesFor(v *vm.VM) []string {
	if st := v.Status().State; !v.IsHA() || st != hv.StateRunning && st != hv.StatePaused {
		return nil
	}
	seen, nested := v.CPU(), v.Machine().Nested()
	for _, k := range x.known {
		if slices.Equal(k.nested, nested) && reflect.DeepEqual(k.seen, seen) {
			return k.nodes
		}
	}
	nodes := x.compare(seen, nested)
	x.known = append(x.known, incompatibility{seen, nested, nodes})
	return nodes
}

func (x *incompatibilities) compare(seen *cpuid.Baseline, nested []string) (names []string) {
	here, known := x.offers[x.self]
	for _, name := range slices.Sorted(maps.Keys(x.offers)) {
		switch offer := x.offers[name]; {
		case name == x.self:
		case cpuid.NestingLacks(offer.Nested, nested) != "",
			seen != nil && offer.Takes(*seen) != "",
			seen == nil && known && !offer.SameProcessor(here):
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
