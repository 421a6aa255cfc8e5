package v1

import "time"

// Names of the events of GET /v1/events, with the type of their data.
const (
	EventVM      = "vm"      // VM: it is there, or it has changed
	EventGone    = "gone"    // Gone
	EventLog     = "log"     // LogEntry; the event's id is one more than its seq
	EventTask    = "task"    // Task: begun, gone on, or ended
	EventLoad    = "load"    // Loads
	EventChanged = "changed" // Changed
)

// Gone is the event for a deleted VM, and for the former name of a renamed one.
type Gone struct {
	VM string `json:"vm"`
	ID string `json:"id,omitempty" doc:"the VM's ID; absent if only the name is gone, after a rename"`
}

// Loads is the recent resource use of all VMs.
type Loads struct {
	Time time.Time       `json:"time"`
	Node Load            `json:"node" doc:"all VMs together"`
	VMs  map[string]Load `json:"vms" doc:"running and paused VMs, by name"`

	Own OwnLoad `json:"own,omitzero" required:"false" doc:"what Ringo and its driver VMs use; absent up to release 0.4"`

	Warnings []string `json:"warnings,omitempty" doc:"the node's problems that concern memory shortage or swap"`
	Partial  bool     `json:"partial,omitempty" doc:"vms may lack some that are on, as the request has asked"`
}

// Changed is the event for a list that should be fetched again.
type Changed struct {
	What string `json:"what" enum:"volumes,pools,users,replicas" doc:"the path below /v1"`
}
