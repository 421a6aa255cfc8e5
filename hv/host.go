package hv

import (
	"context"
	"fmt"
	"io"
	"time"

	"ringo/devices"
	"ringo/devices/clock"
	"ringo/devices/tpm"
	"ringo/memory"
	"ringo/vcpu"
)

// Host holds the services that a VM needs from the physical machine. One Host serves every VM of a
// node; all of its parts are safe for concurrent use.
type Host struct {
	Backend vcpu.Backend
	// NoBackend says why Backend is nil.
	NoBackend error
	// NoNesting forbids nested virtualization.
	NoNesting bool
	Frames    memory.PageAllocator
	// NewClock creates the running clock of one VM's devices; onPanic receives the value of a panic in
	// a timer's function. Nil selects devices/clock.
	NewClock func(onPanic func(any)) Clock
	// TimerCost is the CPU overhead of one timer expiry, outside its function. It counts towards a VM's cap.
	TimerCost time.Duration
	// TSCHz is the host's TSC frequency in Hz.
	TSCHz uint64
	// TSC reads the host's time stamp counter.
	TSC func() uint64
	// CPUID executes CPUID on the host.
	CPUID func(leaf, subleaf uint32) (eax, ebx, ecx, edx uint32)
	// Firmware reads a file of boot/firmware. Nil means that VMs cannot have firmware.
	Firmware func(name string) (io.Reader, error)
	// NewTPM makes the engine of a TPM. Nil means that VMs cannot have one.
	NewTPM func() tpm.Engine
	// OnHold, if not nil, is called before the Held of any VM grows. It must not call the VM.
	OnHold func()
	// Log writes one line to the node's log.
	Log func(format string, args ...any)
}

// Clock is a devices.Clock that its VM can stop and set.
type Clock interface {
	devices.Clock
	// Pause stops the clock. After it has returned, no timer's function runs until Resume. It fails if
	// ctx ends first.
	Pause(ctx context.Context) error
	Resume()
	// CatchUp makes the next Resume continue as if the clock had not stopped.
	CatchUp()
	// Set moves a stopped clock to the time of a restored VM.
	Set(now time.Duration)
}

// newClock makes the clock of one VM, stopped.
func (h *Host) newClock(onPanic func(any)) Clock {
	var c Clock
	if h.NewClock != nil {
		c = h.NewClock(onPanic)
	} else {
		c = clock.NewReal(onPanic)
	}
	_ = c.Pause(context.Background()) // it has no timer yet
	c.Set(0)
	return c
}

func (h *Host) check() error {
	switch {
	case h.NoBackend != nil:
		return fmt.Errorf("%w: VMs cannot run on this machine: %w", ErrConfig, h.NoBackend)
	case h.Backend == nil:
		return fmt.Errorf("%w: the host has no backend to run guests with", ErrConfig)
	case h.Frames == nil, h.TSC == nil, h.CPUID == nil, h.Log == nil:
		return fmt.Errorf("%w: the host lacks frames, TSC, CPUID or log", ErrConfig)
	case h.TSCHz == 0:
		return fmt.Errorf("%w: the frequency of the host's TSC is not known", ErrConfig)
	}
	return nil
}

// ticks converts a duration to TSC ticks, at least 1.
func (h *Host) ticks(d time.Duration) uint64 {
	return max(1, uint64(max(0, d).Seconds()*float64(h.TSCHz)))
}

// keepsTSC reports whether this host can run a guest's TSC at hz, natively or by TSC scaling.
func (h *Host) keepsTSC(hz uint64) bool {
	here := h.TSCHz
	return sameTSC(hz, here) || vcpu.TSCRatio(hz, here) != 0 && h.Backend.Caps().TSCScaling
}
