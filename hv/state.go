package hv

import "fmt"

// State is a VM's lifecycle state.
type State uint8

const (
	StateCreated State = iota // defined; holds no memory
	StateRunning
	StatePaused  // every vCPU and device quiesced; memory kept
	StateStopped // off; holds no memory
	StateCrashed // stopped by a failure; kept for inspection until Start or Stop
)

var stateNames = [...]string{"created", "running", "paused", "stopped", "crashed"}

// String returns the state as the console prints it.
func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return fmt.Sprintf("state %d", uint8(s))
}

// Cause is the event that ended a VM's run.
type Cause uint8

const (
	CauseNone       Cause = iota
	CauseStop             // the administrator
	CausePowerOff         // the guest, by ACPI
	CauseDebugExit        // the guest, by the debug-exit port; Code is what it wrote
	CauseShutdown         // triple fault
	CauseGuest            // a guest operation that cannot be executed or emulated
	CauseDeadline         // the run-until deadline has passed
	CauseHost             // a failure of this hypervisor while it served the VM
	CauseMoved            // it runs on another machine, which Detail names
	CauseSourceLost       // part of its memory has not arrived
)

var causeNames = [...]string{
	"", "stopped", "powered off", "debug exit", "triple fault",
	"guest error", "run-until deadline passed", "host error", "moved", "the source of its post-copy migration is gone",
}

// String returns the cause as the console prints it.
func (c Cause) String() string {
	if int(c) < len(causeNames) {
		return causeNames[c]
	}
	return fmt.Sprintf("cause %d", uint8(c))
}

// Crash reports whether the cause leaves the VM crashed rather than stopped.
func (c Cause) Crash() bool { return c >= CauseShutdown && c != CauseMoved }

// Reason describes why a VM stopped.
type Reason struct {
	Cause  Cause
	Code   uint32  // value of CauseDebugExit
	Detail string  // one line more, or empty
	Report *Report // the vCPU at the moment of a crash, or nil
}

// String formats the reason on one line.
func (r Reason) String() string {
	s := r.Cause.String()
	if r.Cause == CauseDebugExit {
		s = fmt.Sprintf("%s with code %d", s, r.Code)
	}
	if r.Detail != "" {
		s += ": " + r.Detail
	}
	return s
}
