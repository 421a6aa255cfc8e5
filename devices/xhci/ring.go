package xhci

import (
	"encoding/binary"

	"ringo/memory"
)

var le = binary.LittleEndian

// trb is a transfer request block, with the address that it was read from.
type trb struct {
	parameter       uint64
	status, control uint32
	at              uint64
}

const trbSize = 16

// The control word of a TRB.
const (
	trbCycle     = 1 << 0
	trbToggle    = 1 << 1 // of a link
	trbShort     = 1 << 2 // interrupt on a short packet; in an event: it carries event data
	trbChain     = 1 << 4
	trbInterrupt = 1 << 5
	trbImmediate = 1 << 6 // the data is in the parameter
	trbFlag      = 1 << 9 // Address Device: send no request; Configure Endpoint: deconfigure
	typeShift    = 10
	trbIn        = 1 << 16 // of a data stage
)

// Types of TRBs.
const (
	typeNormal = 1 + iota
	typeSetup
	typeData
	typeStatus
	_ // isochronous
	typeLink
	typeEventData
	typeNoTransfer
	typeEnableSlot
	typeDisableSlot
	typeAddressDevice
	typeConfigureEndpoint
	typeEvaluateContext
	typeResetEndpoint
	typeStopEndpoint
	typeSetDequeue
	typeResetDevice

	typeNoCommand     = 23
	typeTransferEvent = 32
	typeCommandEvent  = 33
	typePortEvent     = 34
)

// Completion codes.
const (
	codePending        = 0 // never posted: it has not ended yet
	codeSuccess        = 1
	codeBabble         = 3
	codeTransaction    = 4
	codeTRB            = 5
	codeStall          = 6
	codeResource       = 7
	codeNoSlots        = 9
	codeSlotNotEnabled = 11
	codeNoEndpoint     = 12
	codeShortPacket    = 13
	codeParameter      = 17
	codeContextState   = 19
	codeRingStopped    = 24
	codeStopped        = 26
)

func (t *trb) kind() uint32   { return t.control >> typeShift & 0x3F }
func (t *trb) length() uint32 { return t.status & 0x1_FFFF }

// ring is the consumer's position in a command or transfer ring.
type ring struct {
	at    uint64
	cycle bool
}

// maxLinks is how many link TRBs may follow each other.
const maxLinks = 8

// next takes the next TRB that is no link; false if the driver has not produced one.
func (c *Controller) next(r *ring) (t trb, ok bool) {
	for range maxLinks {
		// The cycle bit is read first: the driver writes it last.
		var b [trbSize]byte
		if !c.read(b[12:], r.at+12) || (b[12]&trbCycle != 0) != r.cycle || !c.read(b[:12], r.at) {
			return t, false
		}
		t = trb{le.Uint64(b[:]), le.Uint32(b[8:]), le.Uint32(b[12:]), r.at}
		if t.kind() != typeLink {
			r.at += trbSize
			return t, true
		}
		r.at, r.cycle = t.parameter&^0xF, r.cycle != (t.control&trbToggle != 0)
	}
	c.fail()
	return t, false
}

// peek returns an endpoint's next TRB. It moves the dequeue pointer past any link TRBs before that TRB.
func (c *Controller) peek(e *endpoint) (t trb, ok bool) {
	position := e.ring
	if t, ok = c.next(&position); ok {
		e.ring = ring{t.at, position.cycle}
	}
	return t, ok
}

// read and write are DMA. What is not RAM is a host controller error.
func (c *Controller) read(p []byte, at uint64) bool {
	return c.check(c.memory.ReadAt(p, memory.GPA(at)))
}

func (c *Controller) write(p []byte, at uint64) bool {
	return c.check(c.memory.WriteAt(p, memory.GPA(at)))
}

func (c *Controller) check(err error) bool {
	if err != nil {
		c.fail()
	}
	return err == nil
}
