package xhci

import "math/bits"

// maxCommands is how many commands one doorbell may bring.
const maxCommands = 256

// runCommands serves the controller's doorbell.
func (c *Controller) runCommands() {
	for n := 0; c.running(); n++ {
		c.commandsRun = true
		before := c.commands
		t, ok := c.next(&c.commands)
		if !ok {
			return
		}
		if n == maxCommands {
			c.fail()
			return
		}
		id, code := c.execute(&t)
		if code == codePending {
			c.commands = before
			return
		}
		c.post(trb{parameter: t.at, status: code << 24, control: uint32(id)<<24 | typeCommandEvent<<typeShift})
	}
}

// execute returns the command's slot and its completion code.
func (c *Controller) execute(t *trb) (id uint8, code uint32) {
	id = uint8(t.control >> 24)
	switch kind, s := t.kind(), c.slot(id); {
	case kind == typeNoCommand:
		return 0, codeSuccess
	case kind == typeEnableSlot:
		return c.enableSlot()
	case kind < typeEnableSlot || kind > typeResetDevice:
		return id, codeTRB
	case s == nil:
		return id, codeSlotNotEnabled
	case kind == typeDisableSlot:
		*s = slot{}
		return id, codeSuccess
	case kind == typeAddressDevice:
		return id, c.addressDevice(id, t)
	case s.state == slotEnabled:
		return id, codeContextState
	case kind == typeResetDevice:
		c.dropEndpoints(s, c.dataEndpoints())
		c.setSlotState(id, slotDefault)
		return id, codeSuccess
	case kind == typeConfigureEndpoint:
		return id, c.configureEndpoint(id, t)
	case kind == typeEvaluateContext:
		return id, c.evaluateContext(s, t)
	default:
		return id, c.endpointCommand(id, t)
	}
}

func (c *Controller) enableSlot() (id uint8, code uint32) {
	for i := range c.slots {
		if c.slots[i].state == slotDisabled {
			c.slots[i].state = slotEnabled
			return uint8(i + 1), codeSuccess
		}
	}
	return 0, codeNoSlots
}

// input is an input context. It has room for the highest endpoint that the controller supports.
type input struct {
	drop, add uint32 // a bit for each entry
	entries   [maxEndpoint + 1]contextEntry
}

func (c *Controller) readInput(t *trb) (in input) {
	var b [(len(in.entries) + 1) * contextSize]byte
	c.read(b[:(bits.Len32(c.dataEndpoints())+1)*contextSize], t.parameter&^0xF)
	in.drop, in.add = le.Uint32(b[:]), le.Uint32(b[4:])
	for i := range in.entries {
		in.entries[i] = contextEntry(b[(i+1)*contextSize:])
	}
	return in
}

func (c *Controller) addressDevice(id uint8, t *trb) uint32 {
	const rootPort = 6 // its byte in a slot context
	s, in := &c.slots[id-1], c.readInput(t)
	var pointer [8]byte
	switch {
	case s.state > slotDefault:
		return codeContextState
	case in.add&3 != 3 || !c.read(pointer[:], c.contexts+8*uint64(id)):
		return codeParameter
	case c.host != nil:
		d := c.host.deviceAt(int(in.entries[0][rootPort]))
		if d == nil {
			return codeTransaction
		}
		s.device = d
	case in.entries[0][rootPort] != tabletPort:
		return codeTransaction
	}
	s.context = le.Uint64(pointer[:]) &^ 0x3F
	c.editContext(s, 0, func(x *contextEntry) { *x = in.entries[0] })
	c.addEndpoint(s, controlEndpoint, &in.entries[controlEndpoint])
	if t.control&trbFlag != 0 {
		c.setSlotState(id, slotDefault)
	} else {
		c.setSlotState(id, slotAddressed)
	}
	return codeSuccess
}

func (c *Controller) configureEndpoint(id uint8, t *trb) uint32 {
	const lastEntryByte = 3
	s, in := &c.slots[id-1], input{drop: c.dataEndpoints()}
	if t.control&trbFlag == 0 {
		in = c.readInput(t)
	}
	switch {
	case s.state < slotAddressed:
		return codeContextState
	case in.add&^(3|c.dataEndpoints()) != 0:
		return codeResource
	}
	c.dropEndpoints(s, in.drop&^in.add)
	state, last := uint8(slotAddressed), uint8(controlEndpoint)
	for index := uint8(controlEndpoint + 1); index <= maxEndpoint; index++ {
		if in.add>>index&1 != 0 {
			c.addEndpoint(s, index, &in.entries[index])
		}
		if s.endpoint(index).state != endpointDisabled {
			state, last = slotConfigured, index
		}
	}
	c.editContext(s, 0, func(x *contextEntry) { x[lastEntryByte] = x[lastEntryByte]&7 | last<<3 })
	c.setSlotState(id, state)
	return codeSuccess
}

// evaluateContext takes the exit latency and the control endpoint's packet size, which only the
// driver reads again.
func (c *Controller) evaluateContext(s *slot, t *trb) uint32 {
	in := c.readInput(t)
	if in.add&1 != 0 {
		c.editContext(s, 0, func(x *contextEntry) { copy(x[4:6], in.entries[0][4:]) })
	}
	if in.add&(1<<controlEndpoint) != 0 {
		c.editContext(s, controlEndpoint, func(x *contextEntry) { copy(x[6:8], in.entries[controlEndpoint][6:]) })
	}
	return codeSuccess
}

// endpointCommand is Reset Endpoint, Stop Endpoint or Set TR Dequeue Pointer.
func (c *Controller) endpointCommand(id uint8, t *trb) uint32 {
	s, index := &c.slots[id-1], uint8(t.control>>16&0x1F)
	switch e, kind := s.endpoint(index), t.kind(); {
	case e == nil || e.state == endpointDisabled:
		return codeNoEndpoint
	case kind == typeResetEndpoint && e.state == endpointHalted:
	case kind == typeSetDequeue && e.state == endpointStopped:
		e.ring, e.progress = ringOf(t.parameter), progress{}
	case kind == typeStopEndpoint && e.job != nil: // the driver must learn how far the transfer has got
		e.job.cancel()
		c.host.stopping = true
		return codePending
	case kind == typeStopEndpoint && e.state == endpointRunning:
		if !e.rung {
			break
		}
		if waiting, ok := c.peek(e); ok {
			c.transferEvent(id, index, waiting.at, e.left(&waiting), codeStopped, 0)
		}
	default:
		return codeContextState
	}
	c.setEndpointState(s, index, endpointStopped)
	return codeSuccess
}
