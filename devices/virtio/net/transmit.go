package net

import (
	"errors"

	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/network/ether"
)

// sendBatch is the batch size for transmitted frames.
const sendBatch = 64

// dynamicBatch bounds the frames that a dynamic VM pins together, since the next one may wait for
// memory.
const dynamicBatch = 16

// With Config.Coalesce, a busy driver notifies after about coalesceBytes, or after coalesceFrames if that comes first.
const (
	coalesceBytes  = 192 << 10
	coalesceFrames = 48
)

// Bounds of a frame. The first piece has addresses, a tag and the type, as far as
// the frame has them.
const (
	frameMin   = 14
	frameMax   = 14 + 4 + 65535
	firstPiece = 18
)

var errHeader = errors.New("a frame lacks its header")

// sender is the state of a transmit queue; the queue's serving guards it.
type sender struct {
	frames []ether.Frame
	chains []*virtio.Chain
	pinned bool // some of the chains are

	coalesce bool
}

// packet is a chain's state during transmission. It is made once for each chain.
type packet struct {
	pins   memory.Pins
	pieces [][]byte
	head   [firstPiece]byte
	small  [copyMax]byte
	copied [1][]byte // the pieces of a frame in small
}

const pieceBytes = 24 // of heap, for an element of pieces

// Shed implements virtio.Shedder.
func (p *packet) Shed() { p.pins, p.pieces = memory.Pins{}, nil }

// copyMax is the largest frame that is copied: to pin its memory would cost more.
const copyMax = 128

// serve hands on what the driver sends, in batches. Frames for which the link has
// no room are lost, as on a wire.
func (s *sender) serve(m *model, q *virtio.Queue, pair int) {
	frames, bytes := 0, 0
	for more := true; more; {
		s.frames, s.chains = s.frames[:0], s.chains[:0]
		for len(s.frames) < m.batch {
			c := q.Pop()
			if more = c != nil; !more {
				break
			}
			s.add(m, c, pair)
		}
		if len(s.chains) == 0 {
			break
		}
		if len(s.frames) != 0 {
			m.link.Send(s.frames)
		}
		for i := range s.frames {
			s.frames[i].Pieces = nil // or they would keep the slices that Shed drops
			frames, bytes = frames+1, bytes+s.frames[i].Len
		}
		if s.pinned {
			s.unpin()
		}
		q.PushLazily(s.chains)
	}
	if s.coalesce && frames > 0 {
		q.Coalesce(min(coalesceBytes*frames/bytes, coalesceFrames))
	}
}

func (s *sender) unpin() {
	for _, c := range s.chains {
		c.Request.(*packet).pins.Release()
	}
	s.pinned = false
}

// add makes a frame of a chain. What cannot go on any network is only given back:
// a program in the guest may have sent it.
func (s *sender) add(m *model, c *virtio.Chain, pair int) {
	p, ok := c.Request.(*packet)
	if !ok {
		p = new(packet)
		c.Request = p
	}
	s.chains = append(s.chains, c)
	if len(c.Head) != headerSize {
		c.Fail(errHeader)
		return
	}
	n := virtio.Len(c.Out) - headerSize
	if n < frameMin || n > frameMax {
		return
	}
	var pieces [][]byte
	var err error
	if n <= copyMax {
		pieces, err = p.copy(c, n)
	} else {
		s.pinned = true
		pieces, err = p.pin(c, n)
	}
	if err != nil {
		c.Fail(err)
		return
	}
	last := len(s.frames)
	s.frames = append(s.frames, ether.Frame{})
	f := &s.frames[last]
	if !decode((*[headerSize]byte)(c.Head), &f.Offload) {
		s.frames = s.frames[:last]
		return
	}
	f.Pieces, f.Len = pieces, int(n)
	m.remember(pieces, pair)
}

// copy returns a copy of the n bytes of a chain's frame.
func (p *packet) copy(c *virtio.Chain, n uint64) ([][]byte, error) {
	p.copied[0] = p.small[:n]
	return p.copied[:], c.ReadAt(p.small[:n], headerSize)
}

// pin returns them in place, pinned.
func (p *packet) pin(c *virtio.Chain, n uint64) (pieces [][]byte, err error) {
	if err = c.Pin(&p.pins, headerSize, n, false); err == nil {
		pieces = p.inPieces(firstPiece)
	}
	c.Charge(p.pins.Size() + uint64(cap(p.pieces))*pieceBytes)
	return pieces, err
}

// inPieces are the bytes of a frame that is pinned, the first of them together: a driver
// may cut a frame anywhere.
func (p *packet) inPieces(first int) [][]byte {
	pieces := p.pins.Pieces()
	if len(pieces[0]) >= first {
		return pieces
	}
	n := 0
	p.pieces = append(p.pieces[:0], p.head[:first])
	for _, b := range pieces {
		k := copy(p.head[n:first], b)
		n += k
		if k < len(b) {
			p.pieces = append(p.pieces, b[k:])
		}
	}
	return p.pieces
}
