package pool

import (
	"fmt"
	"slices"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// blank is zeroes, for the pieces of writes.
var blank [64 << 10]byte

// zeroes returns pieces with n bytes of zeroes.
func zeroes(n uint64) (pieces [][]byte) {
	for ; n > 0; n -= min(n, uint64(len(blank))) {
		pieces = append(pieces, blank[:min(n, uint64(len(blank)))])
	}
	return pieces
}

// Limits on the padded writes of a pool that are in flight at once. A long write has more than two granules.
const (
	maxLongPadded  = 32
	maxShortPadded = 256
)

// padAndWrite writes w with so many bytes before and after it, as the volume has them.
func (t *task) padAndWrite(w *block.Request, before, after uint64, place func(*layer.Job, *block.Request)) error {
	p := t.disk.pool
	if before+after == 0 && p.elastic == nil {
		return t.do(w, place)
	}
	slots := p.shortPadded
	if before+after+w.Length > 2*p.granule() {
		slots = p.longPadded
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-t.cancel:
		return block.ErrAborted
	}
	pad := padding{disk: t.disk}
	defer pad.free()
	w.Pieces = slices.Concat(pad.pieces(w.Offset-before, before), w.Pieces, pad.pieces(w.Offset+w.Length, after))
	w.Offset, w.Length = w.Offset-before, before+w.Length+after
	if err := t.start(t.disk.mapRead, pad.reads...)(); err != nil {
		return fmt.Errorf("%w: %w", errOldContent, err)
	}
	return t.do(w, place)
}

// padding is the data around a first write.
type padding struct {
	disk    *Disk
	reads   []*block.Request // that fill the buffers
	buffers []*layer.Buffer
}

// pieces returns the pieces for a range within one extent.
func (x *padding) pieces(at, n uint64) [][]byte {
	if n == 0 || x.disk.isBlank(at) {
		return zeroes(n)
	}
	b := x.disk.pool.takeBuffer(n)
	x.buffers = append(x.buffers, b)
	x.reads = append(x.reads, transfer(block.Read, b.Bytes, at))
	return [][]byte{b.Bytes}
}

func (x *padding) free() {
	for _, b := range x.buffers {
		x.disk.pool.freeBuffer(b)
	}
}

// takeBuffer returns a buffer that is charged until freeBuffer.
func (dv *device) takeBuffer(n uint64) *layer.Buffer {
	b := layer.NewBuffer(n)
	dv.account.Force(uint64(cap(b.Bytes)))
	return b
}

func (dv *device) freeBuffer(b *layer.Buffer) {
	dv.account.Give(uint64(cap(b.Bytes)))
	b.Free()
}
