package hv

import (
	"errors"
	"fmt"

	"ringo/devices/dma"
	"ringo/memory"
	"ringo/vcpu"
)

// stage2 handles a stage-2 fault. RAM is faulted in and the guest retries; an address outside RAM is
// MMIO; a write to ROM is ignored.
func (c *cpu) stage2(e *vcpu.Exit) bool {
	if !e.Control && c.transfer(e) {
		return true
	}
	err := c.space.Fault(e.GPA, e.Access())
	if err == memory.ErrPaging && c.space.Park(e.GPA, c) {
		return true
	}
	if err == memory.ErrPaging || err != nil && errors.Is(err, memory.ErrNoFrames) {
		err = c.space.Await(e.GPA, e.Access(), c.board.gate.closing())
	}
	switch {
	case err == nil:
		return true
	case err == memory.ErrNotRAM, err == memory.ErrReadOnly:
		// A control structure gets here only if its RAM has just gone. The backend finds that out when it tries again.
		return e.Control || c.survives(c.emul.Device(e))
	case errors.Is(err, memory.ErrNoFrames):
		return c.board.gate.pass() // a vCPU never fails for lack of memory: it faults again
	}
	return c.crash(CauseHost, fmt.Sprintf("memory at %#x: %v", uint64(e.GPA), err))
}

// Park implements memory.Parker. The vCPU halts in the nucleus, where its own thread can serve the
// disk's interrupt; waking a goroutine would cost more than the rest of the fault.
func (c *cpu) Park() { c.area.Parked.Store(1) }

// Unpark implements memory.Parker.
func (c *cpu) Unpark() {
	c.area.Parked.Store(0)
	c.v.Kick()
}

// deviceMemory handles an access to guest-physical memory that is not RAM.
func (c *cpu) deviceMemory(e *vcpu.Exit) bool {
	return c.transfer(e) || c.survives(c.emul.Device(e))
}

// transfer serves a plain MOV to or from a device, and begins to poll a queue that the device offers.
func (c *cpu) transfer(e *vcpu.Exit) bool {
	if !c.emul.Transfer(e) {
		return false
	}
	if q := c.board.polls.Take(); q != nil {
		if q == dma.InFlight {
			c.v.ExpectCompletion()
		} else if q.Begin() {
			c.v.Poll(q.Poll)
		}
	}
	return true
}
