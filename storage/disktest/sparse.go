package disktest

import (
	"bytes"
	"maps"
	"sync"

	"ringo/storage/block"
)

const sparsePage = 4096

var zeroPage [sparsePage]byte

// Sparse is a large disk in memory. It stores only the pages that have other bytes than zeroes.
type Sparse struct {
	size uint64

	mu    sync.Mutex
	pages map[uint64][]byte // by number; a page is replaced, never modified
}

// NewSparse returns a disk of zeroes, with sectors of 512 bytes.
func NewSparse(size uint64) *Sparse { return &Sparse{size: size, pages: map[uint64][]byte{}} }

// Clone returns a disk with the same content.
func (d *Sparse) Clone() *Sparse {
	d.mu.Lock()
	defer d.mu.Unlock()
	return &Sparse{size: d.size, pages: maps.Clone(d.pages)}
}

// Flip changes one bit in each page that has the given content, and returns how many there were.
func (d *Sparse) Flip(content []byte) (flipped int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for number, page := range d.pages {
		if bytes.Equal(page, content) {
			d.pages[number] = bytes.Clone(page)
			d.pages[number][sparsePage/2] ^= 1
			flipped++
		}
	}
	return flipped
}

// Info implements block.Disk.
func (d *Sparse) Info() block.Info {
	return block.Info{Size: d.size, Sector: 512, Physical: sparsePage, Queues: 1}
}

// Submit implements block.Disk.
func (d *Sparse) Submit(_ int, batch []*block.Request) {
	info := d.Info()
	for _, r := range batch {
		err := info.Check(r)
		if err == nil && r.Op == block.WriteZeroes {
			err = block.ErrUnsupported
		}
		if err == nil && r.Op <= block.Write {
			d.transfer(r)
		}
		r.Finish(err, false)
	}
}

func (d *Sparse) transfer(r *block.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	at := r.Offset
	for _, piece := range r.Pieces {
		for len(piece) > 0 {
			n := min(uint64(len(piece)), sparsePage-at%sparsePage)
			d.transferInPage(r.Op, at, piece[:n])
			piece = piece[n:]
			at += n
		}
	}
}

func (d *Sparse) transferInPage(op block.Op, at uint64, data []byte) {
	number, within := at/sparsePage, at%sparsePage
	page := d.pages[number]
	if page == nil {
		page = zeroPage[:]
	}
	if op == block.Read {
		copy(data, page[within:])
	} else if !bytes.HasPrefix(page[within:], data) {
		d.pages[number] = bytes.Clone(page)
		copy(d.pages[number][within:], data)
	}
}

// Abort implements block.Disk. Requests complete within Submit.
func (d *Sparse) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It reports no holes.
func (d *Sparse) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk. The size is fixed.
func (d *Sparse) OnResize(func()) {}

// Close implements block.Disk. The content stays, and the disk can be used again.
func (d *Sparse) Close() error { return nil }
