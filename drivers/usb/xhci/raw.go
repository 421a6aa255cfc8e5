package xhci

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/usb"
	"ringo/internal/usbdev"
)

// raw implements usb.Raw.
type raw struct {
	*link
	all [32]atomic.Pointer[rawEndpoint] // by context index; they stay until the link is closed
}

// rawEndpoint is a bulk or interrupt endpoint with one transfer at a time.
type rawEndpoint struct {
	endpoint
	trbs, buffer dma.Block
	turn         usb.Turn      // guards the ring, the buffer and enabled
	preempt      chan struct{} // cancels the transfer that holds turn
	enabled      bool
}

// Raw implements usb.Link.
func (l *link) Raw() usb.Raw {
	r := &raw{link: l}
	l.raw.Store(r)
	return r
}

// contextIndex returns the device context index of an endpoint address.
func contextIndex(address uint8) int { return int(address&0xf)*2 + int(address>>7) }

// Control implements usb.Raw.
func (r *raw) Control(ctx context.Context, request usb.Request, data []byte) (int, error) {
	r.using.Lock()
	defer r.using.Unlock()
	n, err := r.perform(ctx, request, data)
	if errors.Is(err, errLate) {
		err = context.Canceled
	}
	return n, err
}

// Reconfigure implements usb.Raw.
func (r *raw) Reconfigure(ctx context.Context, drop, add []usb.Endpoint, request usb.Request) error {
	var held uint32
	for _, d := range slices.Concat(drop, add) {
		id := contextIndex(d.Address)
		if held&(1<<id) != 0 {
			continue
		}
		e, err := r.allocate(id)
		if err != nil {
			return err
		}
		e.seize()
		defer e.turn.Unlock()
		held |= 1 << id
	}
	if err := r.replace(held, add); err != nil {
		return err
	}
	if _, err := r.Control(ctx, request, nil); err != nil {
		return errors.Join(err, r.replace(held, drop))
	}
	return nil
}

// allocate returns an endpoint with its memory. The buffer is aligned to its size, so one TRB covers it.
func (r *raw) allocate(id int) (*rawEndpoint, error) {
	if e := r.all[id].Load(); e != nil {
		return e, nil
	}
	trbs, err := r.device.DMA().Alloc(pageSize, reach)
	if err != nil {
		return nil, err
	}
	buffer, err := r.device.DMA().Alloc(usbdev.MaxTransfer, reach)
	if err != nil {
		r.device.DMA().Free(trbs)
		return nil, err
	}
	// Some controllers prefetch beyond the end of a ring.
	e := &rawEndpoint{endpoint: newEndpoint(id, trbs, 0, pageSize/2), trbs: trbs, buffer: buffer, turn: usb.NewTurn(), preempt: make(chan struct{})}
	r.all[id].Store(e)
	return e, nil
}

func (r *raw) memory() (all []dma.Block) {
	for i := range r.all {
		if e := r.all[i].Load(); e != nil {
			all = append(all, e.trbs, e.buffer)
		}
	}
	return all
}

// seize takes the endpoint's turn, and cancels any transfer that holds it.
func (e *rawEndpoint) seize() {
	for {
		select {
		case e.turn <- struct{}{}:
			return
		case e.preempt <- struct{}{}:
		}
	}
}

// replace disables the endpoints in the mask held, whose turns the caller holds. It then enables the endpoints in add,
// with their data toggles reset.
func (r *raw) replace(held uint32, add []usb.Endpoint) error {
	var dropped, added uint32
	last := r.control.id
	for id := range r.all {
		switch e := r.all[id].Load(); {
		case e == nil || !e.enabled:
		case held&(1<<id) != 0:
			_ = r.stop(&e.endpoint) // it may be stopped already
			dropped |= 1 << id
		default:
			last = id
		}
	}
	for _, d := range add {
		id := contextIndex(d.Address)
		added, last = added|1<<id, max(last, id)
	}
	if dropped|added == 0 {
		return nil
	}
	err := r.configure(trbConfigure, 1<<0|added, func(in input) {
		in.words[0].Store(dropped)
		r.describe(in.context(0), last)
		for _, d := range add {
			r.all[contextIndex(d.Address)].Load().describeData(in, d, r.speed)
		}
	})
	if err != nil {
		return err
	}
	for id := range r.all {
		if held&(1<<id) != 0 {
			r.all[id].Load().enabled = added&(1<<id) != 0
		}
	}
	return nil
}

// Transfer implements usb.Raw.
func (r *raw) Transfer(ctx context.Context, address uint8, data []byte) (int, error) {
	e, in := r.all[contextIndex(address)].Load(), address&usb.ToHost != 0
	if e == nil {
		return 0, usb.ErrStall
	}
	select {
	case e.turn <- struct{}{}:
		defer e.turn.Unlock()
	case <-ctx.Done():
		return 0, context.Canceled
	}
	if !e.enabled {
		return 0, usb.ErrStall
	}
	t, buffer := trb{parameter: e.buffer.Addr, status: uint32(len(data)), control: trbNormal | trbIOC}, e.buffer.Bytes[:len(data)]
	if in {
		t.control |= trbISP
	} else {
		copy(buffer, data)
	}
	drop(e.ended)
	at := e.put(t)
	r.bell(&e.endpoint)
	n, err := r.await(ctx, e, at, len(data))
	if err != nil && !errors.Is(err, usb.ErrGone) {
		if failed := r.discard(e, err); failed != nil {
			return 0, failed
		}
	}
	if in {
		copy(data, buffer[:n])
	}
	return n, err
}

// await waits until the TRB at an address has ended. To cancel the TRB, it stops the endpoint. The TRB's event then
// comes before the command's event, and tells how far the transfer has got (xHCI section 4.6.9).
func (r *raw) await(ctx context.Context, e *rawEndpoint, at uint64, length int) (int, error) {
	for canceled := false; !canceled; {
		select {
		case t := <-e.ended:
			if n, ended, err := outcome(t, at, length); ended {
				return n, err
			}
		case <-r.gone:
			return 0, usb.ErrGone
		case <-r.failed:
			return 0, usb.ErrGone
		case <-ctx.Done():
			canceled = true
		case <-e.preempt:
			canceled = true
		}
	}
	_ = r.stop(&e.endpoint) // it may have halted meanwhile
	for len(e.ended) > 0 {
		if n, ended, err := outcome(<-e.ended, at, length); ended {
			return n, err
		}
	}
	return 0, context.Canceled
}

// outcome interprets an event while the TRB at an address is pending.
func outcome(t trb, at uint64, length int) (n int, ended bool, err error) {
	field := min(length, int(t.status&lengthMask))
	switch code := t.code(); {
	case code == codeStoppedInvalid:
		return 0, false, nil
	case code == codeStoppedShort:
		return field, t.parameter == at, context.Canceled
	case code == codeStoppedTransfer:
		return length - field, t.parameter == at, context.Canceled
	case t.parameter == at:
		return length - field, true, failure(code)
	default:
		return 0, failure(code) != nil, failure(code)
	}
}

// discard removes a failed or canceled transfer from the ring. Unless the device has stalled, the controller keeps its
// data toggle, because the device does too.
func (r *raw) discard(e *rawEndpoint, why error) error {
	if !errors.Is(why, context.Canceled) {
		reset := trb{control: trbResetEndpoint | uint32(e.id)<<endpointShift}
		if !errors.Is(why, usb.ErrStall) {
			reset.control |= trbPreserve
		}
		_, _ = r.command(reset, r.slot) // not every error halts it
	}
	return r.skip(&e.endpoint)
}
