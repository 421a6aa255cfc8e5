package agent

import (
	"time"

	"ringo/cluster/core/state"
)

// Host runs the VMs of a node. For each VM one method is called at a time, except RunUntil.
type Host interface {
	// Fence fences all earlier owners from the VM's LUNs.
	Fence(vm *state.VM) error
	// Run lets the VM run, subject to RunUntil. A VM that is frozen here, as source or destination
	// of a live migration, resumes; any other starts. The host retries until it succeeds or Halt is
	// called.
	Run(vm *state.VM)
	// Halt destroys a VM and discards its memory. When it returns, nothing writes to the VM's disks
	// any more.
	Halt(vm string)
	// RunUntil sets the deadline at which the VM must freeze, even if other calls hang. A VM frozen
	// by an earlier deadline resumes. It is called before Run, never after Halt, and must not
	// block.
	RunUntil(vm string, t time.Time)
}
