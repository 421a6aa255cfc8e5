package vms

import (
	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/hv"
	"ringo/node/vm"
	"ringo/storage/catalog"
)

// situation is what a node knows about a VM besides the fields of v1.VM.
type situation struct {
	// here is the state of a VM on this node.
	here *vm.Status

	// The other fields are for an HA VM that should run, and that no node has described.
	wanted   *state.VM
	unplaced string // why no node can take it
	noQuorum bool   // this node has no lease
}

// statusOf computes the one state and the one reason of a VM, which all front ends print.
//
// The cases here need the situation. All others follow from the fields of v1.VM, and their rules are in
// CurrentStatus, because clients need the same rules for earlier nodes.
func statusOf(x *v1.VM, s situation) v1.VMStatus {
	plain := x.CurrentStatus()
	switch {
	case s.here != nil:
		return statusHere(x, s.here, plain)
	case s.wanted == nil:
		return plain
	case x.State == v1.StateUnknown && s.unplaced != "":
		return v1.VMStatus{State: v1.StatusUnknown, Reason: plain.Reason + "; it " + s.unplaced}
	case x.State == v1.StateUnknown:
		return plain
	case s.noQuorum:
		return v1.VMStatus{State: v1.StatusWaiting, Reason: v1.ReasonNoQuorum}
	case s.unplaced != "" && len(s.wanted.Refused) > 0 && !catalog.NamesReaders(s.unplaced):
		return v1.VMStatus{State: v1.StatusStartFailed, Reason: s.unplaced}
	case s.unplaced != "":
		return v1.VMStatus{State: v1.StatusWaiting, Reason: s.unplaced}
	}
	return v1.VMStatus{State: v1.StatusStarting}
}

// statusHere refines the status plain of a VM on this node.
func statusHere(x *v1.VM, here *vm.Status, plain v1.VMStatus) v1.VMStatus {
	switch {
	case here.State == hv.StatePaused && here.Reason.Cause == hv.CauseDeadline:
		return v1.VMStatus{State: v1.StatusPaused, Reason: v1.ReasonNoQuorum}
	case plain.State == v1.StatusWaiting, plain.State == v1.StatusReverting: // these matter more than a migration
		return plain
	case here.MigratingTo != "":
		return v1.VMStatus{State: v1.StatusMigrating, Reason: "to " + here.MigratingTo}
	case here.Arriving:
		return v1.VMStatus{State: v1.StatusMigrating, Reason: "from another node"}
	case x.Protected && here.State == hv.StateCreated && plain.State == v1.StatusStopped: // an HA VM gets a node only to run
		return v1.VMStatus{State: v1.StatusStarting}
	}
	return plain
}
