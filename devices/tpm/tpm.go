package tpm

import (
	"sync"
	"time"

	"ringo/devices"
)

// HostMemory is the worst-case heap of a TPM: the engine's memory, two states, and a command's stack.
const HostMemory = 512 << 10

// Config describes a TPM.
type Config struct {
	Engine Engine
	// NV is the NV memory of the last run, or nil for a new TPM.
	NV []byte
	// Store makes the result of Device.NV durable, and then calls done. It must not block.
	Store func(done func(error))
	Clock devices.Clock
	Meter *devices.Meter // paces the steps of commands, or nil
	Log   func(format string, args ...any)
}

// phase is how far the command in the buffer is.
type phase uint8

const (
	finished  phase = iota // or there is none
	executing              // the buffer has the command, and the saved state predates it
	storing                // the buffer has the response, which the guest cannot read yet
)

// Device is a TPM. It is the handler of its CRB.
type Device struct {
	devices.Passive
	cfg  Config
	task devices.Timer // runs step

	// run belongs to step, and to Reset, Restore and Close, during which the clock stands still.
	run *run

	mu       sync.Mutex
	crb      crb
	presence [PresenceSize]byte
	state    State
	phase    phase
	// unstored is set until a Store of the current NV memory has succeeded. It starts out set, because the NV memory of
	// a new or restored device may differ from the node's copy.
	unstored bool
	store    *int          // identifies the Store under way, if any
	repaid   time.Duration // when a whole burst of writes is allowed again
	logged   bool
}

// New returns a TPM that has just been powered on.
func New(c Config) (*Device, error) {
	d := &Device{cfg: c, state: State{NV: c.NV}, unstored: true}
	d.task = c.Meter.NewTask(c.Clock, d.step)
	return d, c.Engine.Check(d.state)
}

// Name is "tpm".
func (d *Device) Name() string { return "tpm" }

// NV returns the NV memory after the last command, which must not be changed. Any goroutine may call it.
func (d *Device) NV() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state.NV
}

// Resume continues the command of a restored device.
func (d *Device) Resume() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.phase != finished {
		d.task.Reset(0)
	}
	return nil
}

// Reset is _TPM_Init. It keeps the NV memory, and the request for the firmware.
func (d *Device) Reset() {
	d.abandon()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.crb, d.state.RAM = crb{}, nil
}

// Close ends the goroutine of a command.
func (d *Device) Close() error {
	d.abandon()
	return nil
}

// abandon drops the command under way.
func (d *Device) abandon() {
	d.task.Stop()
	if d.run != nil {
		d.run.abort()
		d.run = nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.phase, d.store = finished, nil
}
