package xhci

import (
	"context"
	"errors"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/usb"
)

// trbBoundary is what the data of one TRB must not cross.
const trbBoundary = 64 << 10

// bulk is a pair of bulk endpoints.
type bulk struct {
	*link
	buffer  dma.Block
	in, out bulkEndpoint
}

type bulkEndpoint struct {
	endpoint
	usb.Endpoint
}

// OpenBulk implements usb.Link.
func (l *link) OpenBulk(in, out usb.Endpoint) (usb.Bulk, error) {
	buffer, err := l.device.DMA().Alloc(usb.BulkSize, reach)
	if err != nil {
		return nil, err
	}
	b := &bulk{
		link: l, buffer: buffer,
		in:  bulkEndpoint{newEndpoint(int(in.Address&0xf)*2+1, l.block, bulkInAt, bulkOutAt), in},
		out: bulkEndpoint{newEndpoint(int(out.Address&0xf)*2, l.block, bulkOutAt, linkSize), out},
	}
	l.bulk.Store(b)
	return b, l.configure(trbConfigure, 1<<0|1<<b.in.id|1<<b.out.id, func(in input) {
		l.describe(in.context(0), l.endpoints())
		b.in.describeData(in, b.in.Endpoint, b.speed)
		b.out.describeData(in, b.out.Endpoint, b.speed)
	})
}

// describeData fills in the context of a bulk or interrupt endpoint.
func (e *endpoint) describeData(in input, d usb.Endpoint, speed usb.Speed) {
	const averageTRB = 3 << 10 // what the specification suggests
	direction, w := uint32(0), in.context(e.id)
	if d.Address&usb.ToHost != 0 {
		direction = kindIn
	}
	if d.IsInterrupt() {
		e.describe(w, kindInterruptOut|direction, d.PacketSize(), interval(speed, d.Interval))
		return
	}
	e.describe(w, kindBulkOut|direction, d.PacketSize(), 0)
	w[1].Or(uint32(d.MaxBurst) << endpointBurst)
	w[4].Store(averageTRB)
}

func (b *bulk) direction(in bool) *bulkEndpoint {
	if in {
		return &b.in
	}
	return &b.out
}

// Buffer implements usb.Bulk.
func (b *bulk) Buffer() []byte { return b.buffer.Bytes }

// Transfer implements usb.Bulk.
func (b *bulk) Transfer(in bool, offset, n int, timeout time.Duration) (int, error) {
	e := b.direction(in)
	done, err := b.transfer(e, b.buffer.Addr+uint64(offset), len(b.buffer.Bytes[offset:offset+n]), timeout)
	if err != nil && !errors.Is(err, usb.ErrGone) {
		if again := b.restart(&e.endpoint, err); again != nil {
			return done, again
		}
	}
	return done, err
}

// transfer queues one transfer descriptor, and waits for its end.
func (b *bulk) transfer(e *bulkEndpoint, addr uint64, n int, timeout time.Duration) (int, error) {
	const maxTRBs, maxTDSize = usb.BulkSize/trbBoundary + 1, 31
	var (
		trbs  [maxTRBs]trb
		at    [maxTRBs]uint64
		ends  [maxTRBs]int // bytes up to the end of each TRB
		count int
	)
	for done, packet := 0, e.PacketSize(); done < n; count++ {
		from := addr + uint64(done)
		length := min(n-done, int(trbBoundary-from%trbBoundary))
		done += length
		t := trb{parameter: from, status: uint32(length), control: trbNormal | trbIOC}
		if done < n {
			t.status |= uint32(min((n+packet-1)/packet-done/packet, maxTDSize)) << tdSizeShift
			t.control = trbNormal | trbChain
		}
		if e.Address&usb.ToHost != 0 {
			t.control |= trbISP
		}
		trbs[count], ends[count] = t, done
	}
	drop(e.ended)
	e.putChain(trbs[:count], at[:count])
	b.bell(&e.endpoint)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for {
		t, err := b.next(&e.endpoint, ctx.Done())
		if err != nil {
			return 0, err
		}
		err = failure(t.code())
		for i := range count {
			if t.parameter == at[i] && (i == count-1 || t.code() != codeSuccess) {
				return ends[i] - int(min(t.status&lengthMask, trbs[i].status&trbLengthMask)), err
			}
		}
		// Any other event that is no error repeats the short packet of the transfer before.
		if err != nil {
			return 0, err
		}
	}
}

// ClearHalt implements usb.Bulk. The device resets its data toggle or sequence number even if
// the endpoint was not halted. The controller does so only when the endpoint is configured anew.
func (b *bulk) ClearHalt(in bool) error {
	e := b.direction(in)
	_ = b.stop(&e.endpoint) // it may be stopped already
	err := b.configure(trbConfigure, 1<<0|1<<e.id, func(in input) {
		in.words[0].Store(1 << e.id) // the endpoints to drop
		b.describe(in.context(0), b.endpoints())
		e.describeData(in, e.Endpoint, b.speed)
	})
	if err != nil {
		return err
	}
	_, err = b.Control(usb.Request{Type: usb.ToEndpoint, Code: usb.ClearFeature, Index: uint16(e.Address)}, nil)
	return err
}
