package xhci

// Device context indices of the tablet's endpoints.
const (
	controlEndpoint = 1
	reportEndpoint  = 3
)

// States of a slot. The others are those of its context, which has 0 for both of the first two.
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
	context   uint64 // the output device context
	endpoints [2]endpoint
}

type endpoint struct {
	state uint8
	rung  bool // since it was configured or stopped
	ring  ring
	setup uint64 // the request of a control transfer
}

// endpoint finds one by its index; nil if the tablet has none there.
func (s *slot) endpoint(index uint8) *endpoint {
	if index != controlEndpoint && index != reportEndpoint {
		return nil
	}
	return &s.endpoints[index/2]
}

// slot finds an enabled one by its ID, or nil.
func (c *Controller) slot(id uint8) *slot {
	if id == 0 || id > slots || c.slots[id-1].state == slotDisabled {
		return nil
	}
	return &c.slots[id-1]
}

// context is a slot, endpoint or input control context.
type context [contextSize]byte

const contextSize = 32

// editContext changes entry index of a slot's output context.
func (c *Controller) editContext(s *slot, index uint8, edit func(*context)) {
	var x context
	if at := s.context + uint64(index)*contextSize; c.read(x[:], at) {
		edit(&x)
		c.write(x[:], at)
	}
}

// setSlotState also tells the driver, with the USB address that goes with the state.
func (c *Controller) setSlotState(id uint8, state uint8) {
	s := &c.slots[id-1]
	s.state = state
	c.editContext(s, 0, func(x *context) {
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
	c.editContext(s, index, func(x *context) {
		x[0] = x[0]&^7 | state
		if le.PutUint64(x[8:], e.ring.at); e.ring.cycle {
			x[8] |= ringCycle
		}
	})
}

// ringOf decodes a dequeue pointer with its cycle state.
func ringOf(pointer uint64) ring { return ring{pointer &^ 0xF, pointer&ringCycle != 0} }

// addEndpoint takes an endpoint over from an input context.
func (c *Controller) addEndpoint(s *slot, index uint8, in *context) {
	*s.endpoint(index) = endpoint{ring: ringOf(le.Uint64(in[8:]))}
	c.editContext(s, index, func(x *context) { *x = *in })
	c.setEndpointState(s, index, endpointRunning)
}
