package tpm

import "encoding/binary"

// Base and Size are the place of the CRB.
const (
	Base = 0xFED4_0000
	Size = 0x1000
)

// Offsets of the registers.
const (
	regLocalityState   = 0x00
	regLocalityControl = 0x08
	regLocalityStatus  = 0x0C
	regInterfaceID     = 0x30
	regVendorID        = 0x34
	regRequest         = 0x40
	regStatus          = 0x44
	regCancel          = 0x48
	regStart           = 0x4C
	regCommandSize     = 0x58
	regCommandAddress  = 0x5C
	regResponseSize    = 0x64
	regResponseAddress = 0x68
	regBuffer          = 0x80

	bufferSize = Size - regBuffer
)

// Bits of the registers.
const (
	stateNotEstablished = 1 << 0 // there has been no dynamic launch
	stateAssigned       = 1 << 1
	stateValid          = 1 << 7
	controlRequest      = 1 << 0
	controlRelinquish   = 1 << 1
	requestReady        = 1 << 0
	requestIdle         = 1 << 1
	statusIdle          = 1 << 1

	// An active CRB of version 1 with transfers of 64 bytes, which is the only interface and locked.
	interfaceID = 1<<0 | 1<<4 | 3<<11 | 1<<14 | 1<<17 | 1<<19
	vendorID    = 0x0001_1AF4
)

// crb is what a guest can change in the interface.
type crb struct {
	assigned, ready, cancel bool
	buffer                  [bufferSize]byte
}

func bit(set bool, value uint32) uint32 {
	if set {
		return value
	}
	return 0
}

func (d *Device) register(off uint64) uint32 {
	c := &d.crb
	switch off {
	case regLocalityState:
		return stateValid | stateNotEstablished | bit(c.assigned, stateAssigned)
	case regLocalityStatus:
		return bit(c.assigned, 1)
	case regInterfaceID:
		return interfaceID
	case regVendorID:
		return vendorID
	case regStatus:
		return bit(!c.ready, statusIdle)
	case regCancel:
		return bit(c.cancel, 1)
	case regStart:
		return bit(d.phase != finished, 1)
	case regCommandSize, regResponseSize:
		return bufferSize
	case regCommandAddress, regResponseAddress:
		return Base + regBuffer
	}
	return 0
}

// Read implements devices.Handler. The buffer reads as all ones while a command is under way.
func (d *Device) Read(off uint64, p []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range p {
		switch at := off + uint64(i); {
		case at < regBuffer:
			p[i] = byte(d.register(at&^3) >> (at & 3 * 8))
		case d.phase == finished:
			p[i] = d.crb.buffer[at-regBuffer]
		default:
			p[i] = 0xFF
		}
	}
}

// Write implements devices.Handler. All writable bits are in the first byte of their registers.
func (d *Device) Write(off uint64, p []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, v := range p {
		d.write(off+uint64(i), v)
	}
}

func (d *Device) write(off uint64, v byte) {
	switch c := &d.crb; {
	case off == regCancel:
		c.cancel = v&1 != 0
	case d.phase != finished:
	case off == regLocalityControl:
		c.assigned = v&controlRelinquish == 0 && (c.assigned || v&controlRequest != 0)
	case off == regRequest:
		c.ready = v&requestIdle == 0 && (c.ready || v&requestReady != 0)
	case off == regStart && v&1 != 0 && c.assigned:
		d.phase = executing
		d.task.Reset(0)
	case off >= regBuffer:
		c.buffer[off-regBuffer] = v
	}
}

// command returns the command in the buffer. The engine refuses one whose header names a wrong size.
func (c *crb) command() []byte {
	const headerSize = 10
	return c.buffer[:min(max(binary.BigEndian.Uint32(c.buffer[2:]), headerSize), bufferSize)]
}
