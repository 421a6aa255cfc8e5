package vcpu

import (
	"fmt"

	"ringo/x86"
)

// Registers moves register groups between a VCPU and one scratch State. It belongs to the
// goroutine that runs the vCPU. A backend that refuses a transfer cannot go on with the guest, so
// Load and Store panic, and the vCPU's recover boundary stops the VM.
type Registers struct {
	VCPU   VCPU
	Nester Nester // VCPU, if its VM has nesting enabled
	ID     uint32 // the vCPU's number, for messages
	State  x86.State
}

// Load gives the vCPU the groups g of State.
func (r *Registers) Load(g x86.Groups) {
	if err := r.VCPU.Load(g, &r.State); err != nil {
		panic(fmt.Sprintf("vCPU %d: load of register groups %#x: %v", r.ID, g, err))
	}
}

// Store reads the groups g of the vCPU into State, and returns State.
func (r *Registers) Store(g x86.Groups) *x86.State {
	if err := r.VCPU.Store(g, &r.State); err != nil {
		panic(fmt.Sprintf("vCPU %d: store of register groups %#x: %v", r.ID, g, err))
	}
	return &r.State
}
