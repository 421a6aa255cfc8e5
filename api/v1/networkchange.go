package v1

import "time"

// States of a NetworkChange.
const (
	NetworksKept       = "kept"
	NetworksOnTrial    = "on-trial"
	NetworksRolledBack = "rolled-back"
)

// NetworkChange is the outcome of the last change of a node's networks.
type NetworkChange struct {
	State     string     `json:"state" enum:"kept,on-trial,rolled-back" doc:"a change that may cut the node off is on trial until the node has been reached again"`
	Deadline  *time.Time `json:"deadline,omitempty" doc:"deadline of the trial"`
	Missing   []string   `json:"missing,omitempty" doc:"the conditions that the trial still waits for, or that were not met"`
	Addresses []string   `json:"addresses,omitempty" doc:"the static management addresses of the change on trial"`
}
