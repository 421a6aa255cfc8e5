package dma

import (
	"runtime/debug"

	"ringo/devices"
	"ringo/memory"
	"ringo/memory/budget"
)

// Host is what a machine gives such a device.
type Host struct {
	Memory *memory.Space
	Clock  devices.Clock
	// Budget is what queues borrow from beyond their HostMemory; nil is unlimited.
	Budget *budget.Account
	// Meter, if set, paces deferred turns and is charged for the work of drivers' threads.
	Meter *devices.Meter
	// PollOffer is where a device offers a busy queue to a vCPU for polling. It may be nil.
	PollOffer *PollOffer
	// Log, if set, is told once what a driver did wrong.
	Log func(format string, args ...any)
	// Failed, if set, is told of a panic on a thread that also works for others. It ends the VM.
	Failed func(device string, reason any, stack []byte)
}

// Panicked passes a recovered panic to Failed. Without that it panics again.
func (h *Host) Panicked(device string, reason any) {
	if h.Failed == nil {
		panic(reason)
	}
	h.Failed(device, reason, debug.Stack())
}
