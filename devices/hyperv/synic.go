package hyperv

import (
	"encoding/binary"
	"sync"

	"ringo/devices"
	"ringo/memory"
	"ringo/vcpu/apic"
)

// A synthetic interrupt source (SINT).
const (
	sources       = 16
	sourceMasked  = 1 << 16
	sourceAutoEOI = 1 << 17
	sourcePolling = 1 << 18
	firstVector   = 16
)

// A slot of the message page.
const (
	messageSize    = 256
	messageFlags   = 5 // its offset
	messagePending = 1 << 0
)

// processor is the part of the interface that each vCPU has of its own.
type processor struct {
	h    *Interface
	id   uint32
	wake devices.Timer

	mu    sync.Mutex
	woken uint64 // the reference time at which wake last fired
	registers
}

type registers struct {
	assist, control, eventPage, messagePage uint64
	sources                                 [sources]uint64
	timers                                  [timers]timer
}

func newProcessor(h *Interface, id uint32) *processor {
	p := &processor{h: h, id: id}
	p.wake = h.cfg.Clock.NewTimer(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.woken = h.reference.now()
		p.runTimers()
	})
	return p
}

func (p *processor) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.registers = registers{}
	for i := range p.sources {
		p.sources[i] = sourceMasked
	}
	p.publish()
	p.wake.Stop()
}

// publish tells the local APIC of the vectors with automatic EOI, and of the assist page. Only the vCPU
// itself calls it while the VM runs.
func (p *processor) publish() {
	a := p.h.cfg.Areas[p.id]
	a.AutoEOI, a.HasAutoEOI, a.EOIAssist = [8]uint32{}, 0, 0
	for _, v := range p.sources {
		if v&(sourceMasked|sourceAutoEOI) == sourceAutoEOI {
			a.AutoEOI[uint8(v)>>5] |= 1 << (v & 31)
			a.HasAutoEOI = 1
		}
	}
	if p.assist&enabled != 0 && p.h.cfg.Enlightened != nil {
		a.EOIAssist = uint64(pageOf(p.assist)) | enabled
	}
}

// resume has the timers looked at as soon as the VM's clock runs.
func (p *processor) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.woken = 0
	p.wake.Reset(0)
}

// field is the place of an MSR that can be written, or nil.
func (p *processor) field(msr uint32) *uint64 {
	switch timer := (msr - msrTimers) / 2; {
	case msr == msrVPAssist:
		return &p.assist
	case msr == msrControl:
		return &p.control
	case msr == msrEventPage:
		return &p.eventPage
	case msr == msrMessagePage:
		return &p.messagePage
	case msr-msrSources < sources:
		return &p.sources[msr-msrSources]
	case timer < timers && msr%2 == 0:
		return &p.timers[timer].config
	case timer < timers:
		return &p.timers[timer].count
	}
	return nil
}

func (p *processor) readMSR(msr uint32) (uint64, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if field := p.field(msr); field != nil {
		return *field, true
	}
	if msr == msrVersion {
		return 1, true
	}
	return 0, msr == msrEndOfMessage
}

func (p *processor) writeMSR(msr uint32, v uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch field := p.field(msr); {
	case msr == msrEndOfMessage:
	case field == nil:
		return false
	case msr >= msrTimers:
		*field = v
		p.timers[(msr-msrTimers)/2].restart(msr%2 == 1, p.h.reference.now())
	case msr >= msrSources:
		if v&sourceMasked == 0 && uint8(v) < firstVector {
			return false
		}
		*field = v
		p.publish()
	case msr == msrControl:
		*field = v
	default: // a page, which the guest expects to be empty when it appears
		if v&enabled != 0 && v != *field && p.h.cfg.Memory.WriteAt(emptyPage[:], pageOf(v)) != nil {
			return false
		}
		*field = v
		p.publish()
	}
	p.runTimers()
	return true
}

var emptyPage [pageSize]byte

// post puts a message into the slot of a source and interrupts. It is false while the slot is
// taken: the guest then writes the EOM register when it has freed it.
func (p *processor) post(source uint8, kind uint32, payload []byte) bool {
	if p.control&p.messagePage&enabled == 0 {
		return false
	}
	mem, slot := p.h.cfg.Memory, pageOf(p.messagePage)+memory.GPA(source)*messageSize
	taken := func() bool {
		var held [4]byte
		return mem.ReadAt(held[:], slot) != nil || held != [4]byte{}
	}
	if taken() {
		// The guest may have freed the slot before it saw the flag.
		_ = mem.WriteAt([]byte{messagePending}, slot+messageFlags)
		if taken() {
			return false
		}
	}
	message := append(make([]byte, 16, 16+len(payload)), payload...)
	binary.LittleEndian.PutUint32(message, kind)
	message[4] = uint8(len(payload))
	_ = mem.WriteAt(message[4:], slot+4) // taken has read the slot
	_ = mem.WriteAt(message[:4], slot)
	if v := p.sources[source]; v&(sourceMasked|sourcePolling) == 0 {
		p.interrupt(uint8(v))
	}
	return true
}

// interrupt sends a vector to the vCPU's local APIC, whose ID is its number.
func (p *processor) interrupt(vector uint8) {
	const msiBase, destinationShift = 0xFEE0_0000, 12
	p.h.cfg.Deliver(apic.MSI(msiBase|uint64(p.id)<<destinationShift, uint32(vector)))
}
