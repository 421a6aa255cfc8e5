package pci

import (
	"math/bits"
	"sync"

	"ringo/devices"
	"ringo/snapshot"
)

// Registers of Hotplug, each of 32 bits with one for each slot.
const (
	regPlugged   = 0 // devices that are new; a read clears it
	regRequested = 4 // devices that the guest is asked to give up
	regEject     = 8 // the guest writes which it has given up
)

// Hotplug is the controller through which the DSDT's methods learn of devices that come and go.
// It serves 12 ports.
type Hotplug struct {
	devices.Passive
	notify  func()
	ejected func(slot int)

	mu                 sync.Mutex
	plugged, requested uint32
}

// NewHotplug makes the controller. notify raises its general-purpose event. ejected is called
// without a lock when the guest has given up a device that was asked for.
func NewHotplug(notify func(), ejected func(slot int)) *Hotplug {
	return &Hotplug{notify: notify, ejected: ejected}
}

// Name is "pci-hotplug".
func (h *Hotplug) Name() string { return "pci-hotplug" }

// Plugged tells the guest of a device that was added to the root complex.
func (h *Hotplug) Plugged(slot int) { h.post(&h.plugged, slot) }

// RequestEject asks the guest to give up a device. It may refuse.
func (h *Hotplug) RequestEject(slot int) { h.post(&h.requested, slot) }

// Withdraw takes back the request for a slot, and reports whether there was one.
func (h *Hotplug) Withdraw(slot int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	was := h.requested
	h.requested &^= 1 << slot
	return h.requested != was
}

func (h *Hotplug) post(register *uint32, slot int) {
	h.mu.Lock()
	*register |= 1 << slot
	h.mu.Unlock()
	h.notify()
}

// Reset completes the requests: after a reset the guest uses no device.
func (h *Hotplug) Reset() {
	h.mu.Lock()
	h.plugged = 0
	h.mu.Unlock()
	h.eject(^uint32(0))
}

// eject ignores the devices that nobody has asked for: they stay in their slots.
func (h *Hotplug) eject(slots uint32) {
	h.mu.Lock()
	slots &= h.requested
	h.requested &^= slots
	h.mu.Unlock()
	for ; slots != 0; slots &= slots - 1 {
		h.ejected(bits.TrailingZeros32(slots))
	}
}

// Read serves whole registers; all else reads as zeros.
func (h *Hotplug) Read(off uint64, p []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var v uint32
	switch {
	case len(p) != 4:
	case off == regPlugged:
		v, h.plugged = h.plugged, 0
	case off == regRequested:
		v = h.requested
	}
	devices.PutValue(p, uint64(v))
}

// Write serves the eject register.
func (h *Hotplug) Write(off uint64, p []byte) {
	if off == regEject && len(p) == 4 {
		h.eject(uint32(devices.Value(p)))
	}
}

var hotplugSchema = snapshot.Schema{Name: "pci-hotplug", Version: 1}

// Schema names the saved state.
func (h *Hotplug) Schema() snapshot.Schema { return hotplugSchema }

// Save writes the registers.
func (h *Hotplug) Save(e *snapshot.Encoder) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.Uint32("plugged", h.plugged)
	e.Uint32("requested", h.requested)
	return e.Err()
}

// Restore takes back a state.
func (h *Hotplug) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(hotplugSchema); err != nil {
		return err
	}
	plugged, requested := d.Uint32("plugged"), d.Uint32("requested")
	if err := d.Done(); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.plugged, h.requested = plugged, requested
	return nil
}
