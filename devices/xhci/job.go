package xhci

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"ringo/internal/usbdev"
)

// Bounds of the work for one job.
const (
	maxJobTRBs = 64
	maxSkipped = 4096 // consecutive TRBs that transfer nothing
)

// A job is one transfer on the host: a control transfer, or the next part of a transfer descriptor (TD). Its TRBs stay
// on the ring until it has ended.
type job struct {
	slot, index uint8
	trbs        int
	in          bool
	data        []byte
	cancel      context.CancelFunc

	ended atomic.Bool // n and err are set
	n     int
	err   error
}

// progress is how far an endpoint has got in its current TD.
type progress struct {
	offset      uint32 // bytes transferred of the TRB at the dequeue pointer
	sum         uint32 // bytes since the last event data TRB
	short, told bool   // short: a short packet has ended the TD; told: its event is posted
}

func (t *trb) hasData() bool { return t.kind() == typeNormal || t.kind() == typeData }
func (t *trb) isIdle() bool  { return t.kind() == typeNoTransfer || t.kind() == typeEventData }

// start begins the next job of an endpoint, if the driver has queued one.
func (p *passthrough) start(id, index uint8) {
	s := &p.slots[id-1]
	e := &s.endpoints[index]
	if e.state != endpointRunning || !e.rung || slices.ContainsFunc(p.jobs, func(j *job) bool { return j.slot == id && j.index == index }) {
		return
	}
	p.skip(id, index)
	limit := uint32(smallBuffer)
	if index != controlEndpoint && p.buffered+usbdev.MaxTransfer <= bufferBytes {
		limit = usbdev.MaxTransfer
	}
	var buffer [maxJobTRBs]trb
	trbs, length, code := p.gather(e, index == controlEndpoint, limit, buffer[:0])
	if code != codeSuccess {
		if code != codePending {
			p.halt(id, index, code)
		}
		return
	}
	device, setup := s.device, trbs[0].parameter
	j := &job{slot: id, index: index, trbs: len(trbs), in: index&1 != 0, data: make([]byte, length)}
	transfer := func(ctx context.Context) (int, error) { return device.Transfer(ctx, index>>1|index<<7, j.data) }
	if index == controlEndpoint {
		r := usbdev.Request{Type: uint8(setup), Code: uint8(setup >> 8), Value: uint16(setup >> 16), Index: uint16(setup >> 32)}
		j.in, j.data = r.Type>>7 != 0, j.data[:min(length, uint32(setup>>48))]
		transfer = func(ctx context.Context) (int, error) { return device.Control(ctx, r, j.data) }
	}
	if !j.in {
		p.fetch(j.data, trbs, e.offset)
	}
	if p.running() {
		p.launch(j, transfer)
	}
}

// gather reads the TRBs of the next job without consuming them, and returns the job's length. If a job covers only a
// part of a TD, it consists of whole packets, so that the device sees one transfer.
func (p *passthrough) gather(e *endpoint, control bool, limit uint32, trbs []trb) (_ []trb, length, code uint32) {
	for position, offset := e.ring, e.offset; len(trbs) < maxJobTRBs && length <= limit; offset = 0 {
		if !p.running() {
			return nil, 0, codePending
		}
		t, ok := p.next(&position)
		if !ok {
			return nil, 0, codePending
		}
		valid, last := t.kind() == typeNormal || t.isIdle(), t.control&trbChain == 0
		if control {
			last = t.kind() == typeStatus
			valid = valid || t.hasData() || last
			if len(trbs) == 0 {
				valid = t.kind() == typeSetup
			}
		}
		if !valid || t.hasData() && t.control&trbImmediate != 0 && t.length() > 8 {
			return nil, 0, codeTRB
		}
		trbs = append(trbs, t)
		if t.hasData() {
			length += t.length() - min(offset, t.length())
		}
		if last && length <= limit {
			return trbs, length, codeSuccess
		}
	}
	if control {
		p.warn("USB: a control transfer of more than %d bytes is not supported", limit)
		return nil, 0, codeStall
	}
	if length = min(length, limit) / e.packet * e.packet; length == 0 {
		return nil, 0, codeTRB
	}
	return trbs, length, codeSuccess
}

// fetch fills data from the buffers of TRBs, from an offset in the first.
func (p *passthrough) fetch(data []byte, trbs []trb, offset uint32) {
	for _, t := range trbs {
		if t.hasData() && offset < t.length() {
			n := min(len(data), int(t.length()-offset))
			if t.control&trbImmediate != 0 {
				copy(data[:n], le.AppendUint64(nil, t.parameter)[offset:])
			} else {
				p.read(data[:n], t.parameter+uint64(offset))
			}
			data = data[n:]
		}
		offset = 0
	}
}

// finish consumes as many of a job's TRBs as it has transferred. It reads the TRBs again, which is safe: a driver that
// has changed them meanwhile harms only its own data.
func (p *passthrough) finish(j *job) {
	e := &p.slots[j.slot-1].endpoints[j.index]
	e.job = nil
	control, canceled := j.index == controlEndpoint, errors.Is(j.err, context.Canceled)
	if control && canceled { // a control transfer cannot resume, so it starts again
		return
	}
	data := j.data[:j.n]
	if j.err != nil && !canceled && j.n == len(j.data) { // the error must be reported at a TRB of this job
		data = nil
	}
	endsShort := j.err == nil && (control || j.n < len(j.data))
	for range j.trbs {
		position := e.ring
		t, ok := p.next(&position)
		if !ok || j.err != nil && len(data) == 0 && (t.hasData() || t.kind() == typeStatus) {
			break
		}
		if t.hasData() {
			n := min(uint32(len(data)), e.left(&t))
			if j.in && n > 0 {
				p.write(data[:n], t.parameter+uint64(e.offset))
			}
			data, e.offset, e.sum = data[n:], e.offset+n, e.sum+n
			if e.left(&t) > 0 {
				if e.short = endsShort; !e.short {
					break
				}
			}
		}
		e.ring = position
		p.retire(j.slot, j.index, &t)
	}
	switch {
	case j.err == nil || canceled:
		p.skip(j.slot, j.index)
	case errors.Is(j.err, usbdev.ErrStall):
		p.halt(j.slot, j.index, codeStall)
	case errors.Is(j.err, usbdev.ErrBabble):
		p.halt(j.slot, j.index, codeBabble)
	default:
		if control && !errors.Is(j.err, usbdev.ErrGone) {
			p.warn("USB: a control transfer has failed: %v", j.err)
		}
		p.halt(j.slot, j.index, codeTransaction)
	}
}

// left returns the bytes that the TRB at the dequeue pointer has not transferred.
func (g *progress) left(t *trb) uint32 { return t.length() - min(g.offset, t.length()) }

// skip consumes TRBs that need no device, and the rest of a TD after a short packet.
func (p *passthrough) skip(id, index uint8) {
	e := &p.slots[id-1].endpoints[index]
	for n := 0; p.running(); n++ {
		position := e.ring
		t, ok := p.next(&position)
		if !ok || !e.short && !t.isIdle() {
			return
		}
		e.ring = position
		p.retire(id, index, &t)
		if n == maxSkipped {
			p.fail()
		}
	}
}

// halt halts an endpoint, and reports the error at its dequeue pointer.
func (p *passthrough) halt(id, index uint8, code uint32) {
	s := &p.slots[id-1]
	e := &s.endpoints[index]
	t, _ := p.peek(e) // it is gone only if the driver has taken it back
	p.setEndpointState(s, index, endpointHalted)
	p.transferEvent(id, index, t.at, e.left(&t), code, 0)
}
