package offload

import (
	"errors"

	"ringo/network/ether"
	"ringo/network/packet"
)

// ErrTooLarge: the frame, or a piece that the sender wants it cut into, is larger
// than the link takes.
var ErrTooLarge = errors.New("frame larger than the link's MTU")

const (
	batchFrames = 64
	// batchPieces is enough for any one frame, and for 64 of the usual ones.
	batchPieces = packet.MaxPieces + 512
)

// Result counts what became of the frames of a batch.
type Result struct {
	Frames, Bytes uint64 // taken
	NoRoom        uint64 // frames that the port did not take
}

// Batch gathers frames for one port, after doing what that port does not take. It
// is large and meant to be used again; one goroutine at a time may use it.
type Batch struct {
	to     ether.Port
	takes  ether.Features
	result Result
	n      int // frames
	used   int // pieces
	frames [batchFrames]ether.Frame
	heads  [batchFrames][packet.TagSize + packet.HeadSize]byte
	pieces [batchPieces][]byte
}

// Begin takes frames for this port from now on. The batch is empty: it is new or
// has been ended.
func (b *Batch) Begin(to ether.Port) {
	b.to, b.takes, b.result = to, to.Features(), Result{}
}

// Add puts a packet into the batch, in as many frames as it takes. The sender's
// memory must stay until End; the packet may be opened anew.
func (b *Batch) Add(p *packet.Packet) error {
	switch {
	case p.Largest() > b.takes.MTU:
		return ErrTooLarge
	case p.Segment != ether.Whole && !b.cuts(p.Segment):
		b.cut(p)
		return nil
	}
	load := behind(p, len(p.Head))
	f := b.put(p.Head, &load, p.Len-len(p.Head))
	f.Offload, f.Flow, f.Priority = p.Offload, p.Flow, p.Priority
	b.finish(f)
	return nil
}

// End hands over what is left and says what became of all since Begin.
func (b *Batch) End() Result {
	b.flush()
	b.to = nil
	return b.result
}

// EndWith is Add and then End. A packet that is alone in the batch, and that the port takes as it
// is, goes there without another copy of its head.
func (b *Batch) EndWith(p *packet.Packet) (Result, error) {
	if b.n != 0 || p.Segment != ether.Whole || p.Checksum && !b.takes.Checksum || p.Largest() > b.takes.MTU {
		err := b.Add(p)
		return b.End(), err
	}
	b.pieces[0] = p.Head
	end := 1
	if rest := p.Len - len(p.Head); rest != 0 {
		load := behind(p, len(p.Head))
		end += load.take(rest, b.pieces[1:])
	}
	f := &b.frames[0]
	f.Pieces, f.Len = b.pieces[:end:end], p.Len
	f.Offload = p.Offload
	f.Flow = p.Flow
	f.Priority = p.Priority
	f.Checked = true
	r := b.result
	if b.to.Send(b.frames[:1]) > 0 {
		r.Frames, r.Bytes = r.Frames+1, r.Bytes+uint64(p.Len)
	} else {
		r.NoRoom++
	}
	b.to = nil
	return r, nil
}

// cuts reports whether the port does this kind of cutting itself. It needs to do
// checksums for that.
func (b *Batch) cuts(s ether.Segmentation) bool {
	switch s {
	case ether.TCP4:
		return b.takes.Checksum && b.takes.TCP4
	case ether.TCP6:
		return b.takes.Checksum && b.takes.TCP6
	case ether.UDP:
		return b.takes.Checksum && b.takes.UDP
	}
	return false
}

// put adds a frame that has a copy of head and the next n bytes of the payload.
func (b *Batch) put(head []byte, load *payload, n int) *ether.Frame {
	if b.n == len(b.frames) || len(b.pieces)-b.used < len(load.rest)+2 {
		b.flush()
	}
	own := b.heads[b.n][:copy(b.heads[b.n][:], head)]
	if len(load.head) > 0 {
		part := min(n, len(load.head))
		own, load.head = append(own, load.head[:part]...), load.head[part:]
	}
	list := b.pieces[b.used:]
	list[0] = own
	end := 1 + load.take(len(head)+n-len(own), list[1:])
	b.used += end
	f := &b.frames[b.n]
	b.n++
	*f = ether.Frame{Pieces: list[:end:end], Len: len(head) + n}
	return f
}

// finish does the frame's checksum if the port does not. All of the header that
// has it is in the first piece, which is the batch's own.
func (b *Batch) finish(f *ether.Frame) {
	if !f.Checksum || b.takes.Checksum {
		return
	}
	var s sum
	head := f.Pieces[0]
	s.add(head[f.CsumStart:])
	for _, piece := range f.Pieces[1:] {
		s.add(piece)
	}
	put16(head[f.CsumStart+f.CsumOffset:], s.checksum())
	f.Offload = ether.Offload{}
}

func (b *Batch) flush() {
	if b.n == 0 {
		return
	}
	taken := min(max(b.to.Send(b.frames[:b.n]), 0), b.n)
	for i := range b.frames[:taken] {
		b.result.Bytes += uint64(b.frames[i].Len)
	}
	b.result.Frames += uint64(taken)
	b.result.NoRoom += uint64(b.n - taken)
	b.n, b.used = 0, 0
}
