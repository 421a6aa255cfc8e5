package xhci

import "ringo/internal/usbdev"

// Device context indices.
const (
	controlEndpoint = 1
	reportEndpoint  = 3 // the tablet's
	maxEndpoint     = 31
)

// States of a slot. The slot context has the same states, except that it uses 0 for both of the first two.
const (
	slotDisabled = iota
	slotEnabled
	slotDefault
	slotAddressed
	slotConfigured
)

// States of an endpoint, as in its context.
const (
	endpointDisabled = iota
	endpointRunning
	endpointHalted
	endpointStopped
)

type slot struct {
	state     uint8
	context   uint64                    // the output device context
	endpoints [maxEndpoint + 1]endpoint // by index
	device    usbdev.Device             // the host's, as it was when the slot got its address
}

type endpoint struct {
	state uint8
	rung  bool // since it was configured or stopped
	ring  ring
	setup uint64 // the request of a control transfer

	// These are not saved: the tablet completes a descriptor at once.
	progress
	packet uint32 // the endpoint's maximum packet size
	job    *job   // in flight
}

// endpoint returns the endpoint with an index, or nil if the index is out of range.
func (s *slot) endpoint(index uint8) *endpoint {
	if index == 0 || index > maxEndpoint {
		return nil
	}
	return &s.endpoints[index]
}

// dataEndpoints returns a mask of the endpoint indices that Configure Endpoint can add.
func (c *Controller) dataEndpoints() uint32 {
	if c.host != nil {
		return ^uint32(3)
	}
	return 1 << reportEndpoint
}

// dropEndpoints disables the endpoints whose bits are set in a mask.
func (c *Controller) dropEndpoints(s *slot, mask uint32) {
	for index := range uint8(len(s.endpoints)) {
		if mask&c.dataEndpoints()>>index&1 != 0 {
			s.endpoints[index].job = nil
			c.setEndpointState(s, index, endpointDisabled)
		}
	}
}

// slot finds an enabled one by its ID, or nil.
func (c *Controller) slot(id uint8) *slot {
	if id == 0 || id > slots || c.slots[id-1].state == slotDisabled {
		return nil
	}
	return &c.slots[id-1]
}

// contextEntry is a slot, endpoint or input control context.
type contextEntry [contextSize]byte

const contextSize = 32

// editContext changes entry index of a slot's output context.
func (c *Controller) editContext(s *slot, index uint8, edit func(*contextEntry)) {
	var x contextEntry
	if at := s.context + uint64(index)*contextSize; c.read(x[:], at) {
		edit(&x)
		c.write(x[:], at)
	}
}

// setSlotState also tells the driver, with the USB address that goes with the state.
func (c *Controller) setSlotState(id uint8, state uint8) {
	s := &c.slots[id-1]
	s.state = state
	c.editContext(s, 0, func(x *contextEntry) {
		address := uint32(id)
		if state < slotAddressed {
			address = 0
		}
		le.PutUint32(x[12:], uint32(state-slotEnabled)<<27|address)
	})
}

// setEndpointState also tells the driver, with the position in the ring.
func (c *Controller) setEndpointState(s *slot, index, state uint8) {
	e := s.endpoint(index)
	e.state, e.rung = state, e.rung && state == endpointRunning
	c.editContext(s, index, func(x *contextEntry) {
		x[0] = x[0]&^7 | state
		le.PutUint64(x[8:], e.ring.at)
		if e.ring.cycle {
			x[8] |= ringCycle
		}
	})
}

// ringOf decodes a dequeue pointer with its cycle state.
func ringOf(pointer uint64) ring { return ring{pointer &^ 0xF, pointer&ringCycle != 0} }

// addEndpoint takes an endpoint over from an input context.
func (c *Controller) addEndpoint(s *slot, index uint8, in *contextEntry) {
	*s.endpoint(index) = endpoint{ring: ringOf(le.Uint64(in[8:])), packet: uint32(max(le.Uint16(in[6:]), 1))}
	c.editContext(s, index, func(x *contextEntry) { *x = *in })
	c.setEndpointState(s, index, endpointRunning)
}
