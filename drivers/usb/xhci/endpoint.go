package xhci

import (
	"context"
	"encoding/binary"
	"errors"
	"math/bits"
	"sync/atomic"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/usb"
)

const (
	// controlTime is what USB allows a request.
	controlTime = 5 * time.Second
	// After againTime an endpoint that has failed is tried again, and each time twice as
	// late: its hub may tell meanwhile that the device was pulled.
	againTime = 100 * time.Millisecond
	maxTries  = 4
)

// endpoint is one of a device's with its ring.
type endpoint struct {
	ring
	id    int // its context's number
	ended chan trb
}

func newEndpoint(id int, b dma.Block, from, to int) endpoint {
	return endpoint{newRing(b.Bytes[from:to], b.Addr+uint64(from)), id, make(chan trb, 8)}
}

// describe fills in the endpoint's context. The interval is a power of two, of 125 us.
func (e *endpoint) describe(w []atomic.Uint32, kind uint32, packet, interval int) {
	w[0].Store(uint32(interval) << endpointInterval)
	w[1].Store(endpointErrors | kind<<endpointKind | uint32(packet)<<endpointPacket)
	w[2].Store(uint32(e.position()) | e.cycle)
	w[3].Store(uint32(e.position() >> 32))
	average := uint32(8)
	if kind&^kindIn == kindInterruptOut {
		average = uint32(packet) | uint32(packet)<<16
	}
	w[4].Store(average)
}

// bell tells the controller of new TRBs.
func (l *link) bell(e *endpoint) { l.regs.Store32(l.doorbells+4*uint32(l.slot), uint32(e.id)) }

// next waits for an event of an endpoint; without a limit for as long as there is a device.
func (l *link) next(e *endpoint, late <-chan struct{}) (trb, error) {
	select {
	case t := <-e.ended:
		return t, nil
	case <-l.gone:
		return trb{}, usb.ErrGone
	case <-l.failed:
		return trb{}, usb.ErrGone
	case <-late:
		return trb{}, errLate
	}
}

// Control implements usb.Link.
func (l *link) Control(r usb.Request, data []byte) (int, error) {
	l.using.Lock()
	defer l.using.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), controlTime)
	defer cancel()
	return l.perform(ctx, r, data)
}

// perform carries out a control transfer. The caller holds using. It returns errLate when ctx ends.
func (l *link) perform(ctx context.Context, r usb.Request, data []byte) (int, error) {
	if len(data) > bulkInAt-dataAt {
		return 0, errors.New("the request is too long")
	}
	n, err := l.request(ctx, r, data)
	if err == nil || errors.Is(err, usb.ErrGone) {
		return n, err
	}
	if again := l.restart(&l.control, err); again != nil {
		return 0, errors.Join(err, again)
	}
	if !errors.Is(err, usb.ErrStall) {
		l.clearTranslator()
	}
	return 0, err
}

// request puts the parts of a request on the ring, and waits for its end.
func (l *link) request(ctx context.Context, r usb.Request, data []byte) (n int, err error) {
	e, buffer := &l.control, l.block.Bytes[dataAt:][:len(data)]
	drop(e.ended)
	setup, part, answer := uint32(0), uint32(0), uint32(trbIn)
	if len(data) > 0 {
		setup = trbSetupOut
		if r.Incoming() {
			setup, part, answer = trbSetupIn, trbIn, 0
			clear(buffer)
		} else {
			copy(buffer, data)
		}
	}
	b := r.Setup(len(data))
	e.put(trb{parameter: binary.LittleEndian.Uint64(b[:]), status: 8, control: trbSetup | trbIDT | setup})
	middle := uint64(0)
	if len(data) > 0 {
		middle = e.put(trb{parameter: l.block.Addr + dataAt, status: uint32(len(data)), control: trbData | trbISP | part})
	}
	last := e.put(trb{control: trbStatus | trbIOC | answer})
	l.bell(e)
	n = len(data)
	for {
		t, err := l.next(e, ctx.Done())
		if err == nil {
			err = failure(t.code())
		}
		if err != nil {
			return 0, err
		}
		switch t.parameter {
		case middle:
			n -= min(n, int(t.status&lengthMask))
		case last:
			if r.Incoming() {
				copy(data, buffer[:n])
			}
			return n, nil
		}
	}
}

// restart gets an endpoint going that has failed: the controller has halted it, or waits
// for the device still.
func (l *link) restart(e *endpoint, why error) error {
	if !errors.Is(why, errLate) || l.stop(e) != nil { // it may have halted meanwhile
		_, _ = l.command(trb{control: trbResetEndpoint | uint32(e.id)<<endpointShift}, l.slot) // not every error halts it
	}
	return l.skip(e)
}

// stop stops an endpoint. It fails if the endpoint is not running.
func (l *link) stop(e *endpoint) error {
	_, err := l.command(trb{control: trbStopEndpoint | uint32(e.id)<<endpointShift}, l.slot)
	return err
}

// skip drops the TRBs of a stopped endpoint.
func (l *link) skip(e *endpoint) error {
	_, err := l.command(trb{parameter: e.position() | uint64(e.cycle), control: trbSetDequeue | uint32(e.id)<<endpointShift}, l.slot)
	return err
}

// pipe is an open interrupt endpoint.
type pipe struct {
	*link
	*endpoint
	address uint8
	size    int // of a packet
}

// Listen implements usb.Link.
func (l *link) Listen(at usb.Endpoint) (usb.Pipe, error) {
	e := newEndpoint(int(at.Address&0xf)*2+1, l.block, listenAt, reportsAt)
	size := min(int(at.MaxPacket&0x7ff), pageSize-reportsAt)
	l.listen.Store(&e)
	err := l.configure(trbConfigure, 1<<0|1<<e.id, func(in input) {
		l.describe(in.context(0), e.id)
		e.describe(in.context(e.id), kindListen, int(at.MaxPacket&0x7ff), interval(l.speed, at.Interval))
	})
	return &pipe{l, &e, at.Address, size}, err
}

// interval returns the exponent of how often the device is asked: once in a ms at most, so that
// none keeps the machine busy, and every 8 ms at least: controllers of Texas Instruments go
// wrong with more.
func interval(speed usb.Speed, of uint8) int {
	const often, seldom = 3, 6
	exponent := int(of) - 1
	if speed < usb.High { // it is in ms
		exponent = bits.Len8(of) - 1 + often
	}
	return min(max(exponent, often), seldom)
}

// Next implements usb.Pipe.
func (p *pipe) Next() ([]byte, error) {
	for try := 1; ; try++ {
		n, err := p.receive()
		if err == nil || errors.Is(err, usb.ErrGone) || try == maxTries {
			return p.block.Bytes[reportsAt:][:n], err
		}
		select {
		case <-p.gone:
			return nil, usb.ErrGone
		case <-time.After(againTime << try):
		}
		if err := p.restart(p.endpoint, err); err != nil {
			return nil, err
		}
		if _, err := p.Control(usb.Request{Type: usb.ToEndpoint, Code: usb.ClearFeature, Index: uint16(p.address)}, nil); err != nil {
			return nil, err
		}
	}
}

// receive waits for a transfer.
func (p *pipe) receive() (n int, err error) {
	drop(p.ended)
	at := p.put(trb{parameter: p.block.Addr + reportsAt, status: uint32(p.size), control: trbNormal | trbISP | trbIOC})
	p.bell(p.endpoint)
	for {
		t, err := p.next(p.endpoint, nil)
		if err == nil {
			err = failure(t.code())
		}
		if err != nil {
			return 0, err
		}
		if t.parameter == at {
			return p.size - min(p.size, int(t.status&lengthMask)), nil
		}
	}
}
