package ram

import (
	"sync/atomic"

	"ringo/storage/block"
)

// sector is the unit of requests of all disks here.
const sector = 512

// Bytes is a disk over a slice.
type Bytes struct {
	data   []byte
	info   block.Info
	closed atomic.Bool
}

// NewBytes makes a disk of data. What follows it in its last sector reads as
// zeroes. A disk that can be written has whole sectors of the slice only, since
// the rest of the last one has no place there.
func NewBytes(data []byte, readOnly bool) *Bytes {
	size := uint64(len(data)) / sector * sector
	if readOnly {
		size = (uint64(len(data)) + sector - 1) / sector * sector
	}
	return &Bytes{data: data, info: info(size, "RAM disk", readOnly)}
}

// NewPadded makes a read-only disk of a size, in which zeroes follow data.
func NewPadded(data []byte, size uint64) *Bytes {
	return &Bytes{data: data, info: info(size, "RAM disk", true)}
}

func info(size uint64, model string, readOnly bool) block.Info {
	return block.Info{
		Size: size, Sector: sector, Physical: sector, Queues: 64,
		ReadOnly: readOnly, Discard: !readOnly, Zeroes: !readOnly, Model: model,
	}
}

// Info implements block.Disk.
func (d *Bytes) Info() block.Info { return d.info }

// Abort implements block.Disk. Requests complete within Submit.
func (d *Bytes) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (d *Bytes) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk. The size is fixed.
func (d *Bytes) OnResize(func()) {}

// Close ends the use of the slice.
func (d *Bytes) Close() error {
	d.closed.Store(true)
	return nil
}

// Submit carries out all requests.
func (d *Bytes) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		r.Err = d.info.Check(r)
		if d.closed.Load() {
			r.Err = block.ErrGone
		}
		if r.Err == nil {
			d.do(r)
		}
	}
	block.FinishAll(batch)
}

func (d *Bytes) do(r *block.Request) {
	at := r.Offset
	switch r.Op {
	case block.Read:
		for _, p := range r.Pieces {
			n := copy(p, d.data[min(at, uint64(len(d.data))):])
			clear(p[n:])
			at += uint64(len(p))
		}
	case block.Write:
		for _, p := range r.Pieces {
			at += uint64(copy(d.data[at:], p))
		}
	case block.WriteZeroes:
		clear(d.data[at : at+r.Length])
	}
}
