package v1

import "strings"

// The values of VMStatus.State. Later releases may add some.
const (
	StatusStopped     = "stopped"      // off, also if it has never run
	StatusStarting    = "starting"     // off, and about to start without further help
	StatusStartFailed = "start-failed" // off, because its last start has failed
	StatusRunning     = "running"
	StatusPaused      = "paused"
	StatusWaiting     = "waiting" // it should run, and lacks a disk, memory, quorum or a node
	StatusMigrating   = "migrating"
	StatusReverting   = "reverting"
	StatusHibernated  = "hibernated"
	StatusTemplate    = "template"
	StatusCrashed     = "crashed" // kept as it was, for inspection
	StatusUnknown     = "unknown" // its node has not said
)

// ReasonNoQuorum is the VMStatus.Reason of an HA VM that may not run, because its node has no lease.
const ReasonNoQuorum = "the node has no quorum"

// leaseExpired is the VM.Reason of an HA VM that is paused because its node has no lease.
const leaseExpired = "run-until deadline passed"

// VMStatus is what an administrator is told about a VM. It sums up several fields of VM, so front ends print it as
// it is. A program that needs the power state reads VM.State instead: a migrating VM, for example, may be on or off.
type VMStatus struct {
	State  string `json:"state" enum:"stopped,starting,start-failed,running,paused,waiting,migrating,reverting,hibernated,template,crashed,unknown" doc:"later versions may add states"`
	Reason string `json:"reason,omitempty" doc:"why it is in that state, in words for people"`
}

// CurrentStatus returns Status. Nodes of release 0.4 or earlier send none, and it is then derived from the fields
// that they do send. The page does the same in format.ts.
func (v *VM) CurrentStatus() VMStatus {
	switch {
	case v.Status.State != "":
		return v.Status
	case v.State == StateUnknown:
		return VMStatus{StatusUnknown, v.Reason}
	case v.Reverting:
		return VMStatus{State: StatusReverting}
	case v.State == StatePaused && v.Reason == leaseExpired:
		return VMStatus{StatusPaused, ReasonNoQuorum}
	case v.State == StateRunning && v.Waiting != "":
		return VMStatus{StatusWaiting, waitingFor(v.Waiting)}
	case v.Incoming:
		return VMStatus{StatusMigrating, "from another node"}
	case v.MigratingTo != "":
		return VMStatus{StatusMigrating, "to " + v.MigratingTo}
	case v.State == StateRunning, v.State == StatePaused:
		return VMStatus{v.State, v.Waiting}
	case v.Definition.Template:
		return VMStatus{State: StatusTemplate}
	case v.Failure != "":
		return VMStatus{StatusStartFailed, v.Failure}
	case v.Hibernated, v.Reason == ReasonHibernated:
		return VMStatus{State: StatusHibernated}
	case v.State == StateCrashed:
		return VMStatus{StatusCrashed, v.Reason}
	case v.RestartAt != nil && v.Reason != "":
		return VMStatus{StatusStarting, "last end: " + v.Reason}
	case v.RestartAt != nil:
		return VMStatus{State: StatusStarting}
	case v.Reason == StateStopped: // by an administrator
		return VMStatus{State: StatusStopped}
	}
	return VMStatus{StatusStopped, v.Reason}
}

// waitingFor words VM.Waiting so that it can follow the state waiting.
func waitingFor(waiting string) string {
	return strings.TrimPrefix(strings.TrimPrefix(waiting, "waits "), "waiting ")
}

// CurrentStatus is the same as VM.CurrentStatus.
func (v *ClusterVM) CurrentStatus() VMStatus {
	whole := VM{
		Status: v.Status, State: v.State, Reason: v.Reason, Failure: v.Failure, Waiting: v.Waiting, Reverting: v.Reverting,
		Definition: Definition{Template: v.Template},
	}
	return whole.CurrentStatus()
}
