package ram

import (
	"fmt"
	"sync/atomic"

	"ringo/memory"
	"ringo/memory/budget"
	"ringo/storage/block"
)

// maxSize keeps the table of a disk that nobody has written yet small: 8 bytes
// for each 2 MiB.
const maxSize = 16 << 40

// Sparse is a disk of frames that are taken when they are written.
type Sparse struct {
	frames memory.PageAllocator
	base   []byte // the content of pages without a frame
	info   block.Info
	chunks []atomic.Pointer[chunk]
	used   atomic.Int64 // frames
	closed atomic.Bool

	account *budget.Account
}

// NewSparse makes a disk of size bytes over base, which may be shorter, such as
// nil, and is never written. Where base ends, zeroes follow. With a size of 0
// the disk is as large as base, and without frames it is read-only.
func NewSparse(size uint64, base []byte, frames memory.PageAllocator) (*Sparse, error) {
	return NewCharged(size, base, frames, nil)
}

// NewCharged creates a sparse disk whose heap is charged to an account until Close. Its table of chunks must fit the
// budget. Chunks are charged as they are allocated, even beyond the budget.
func NewCharged(size uint64, base []byte, frames memory.PageAllocator, account *budget.Account) (*Sparse, error) {
	if size == 0 {
		size = (uint64(len(base)) + sector - 1) / sector * sector
	}
	if size == 0 || size%sector != 0 || size > maxSize || size < uint64(len(base)) {
		return nil, fmt.Errorf("RAM disk of %d bytes over a file of %d: the size must be a multiple of %d, at most %d, and no less than the file's",
			size, len(base), sector, uint64(maxSize))
	}
	chunks := (size + chunkSize - 1) / chunkSize
	if !account.Take(8 * chunks) {
		return nil, fmt.Errorf("%w: a RAM disk of %d bytes needs %d KiB", budget.ErrExceeded, size, (8*chunks+1023)>>10)
	}
	return &Sparse{
		frames: frames, base: base, info: info(size, "RAM disk", frames == nil),
		chunks: make([]atomic.Pointer[chunk], chunks), account: account,
	}, nil
}

// Info implements block.Disk.
func (d *Sparse) Info() block.Info { return d.info }

// Used is how many bytes the disk's frames take.
func (d *Sparse) Used() uint64 { return uint64(d.used.Load()) * page }

// Submit carries out all requests.
func (d *Sparse) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		if d.movePage(r) {
			r.Err = d.gone()
		} else if r.Err = d.info.Check(r); r.Err == nil {
			r.Err = d.do(r)
		}
	}
	block.FinishAll(batch)
}

// Abort implements block.Disk. Requests complete within Submit.
func (d *Sparse) Abort(func(*block.Request) bool) {}

// OnResize implements block.Disk. The size is fixed.
func (d *Sparse) OnResize(func()) {}

// Close gives all frames back.
func (d *Sparse) Close() error {
	if d.closed.Swap(true) {
		return nil
	}
	for i := range uint64(len(d.chunks)) {
		if d.chunks[i].Load() != nil {
			c := d.lock(i * chunkSize)
			for n := range c.frames {
				d.drop(c, n)
			}
			d.unlock(c, i*chunkSize)
		}
	}
	d.account.Give(8 * uint64(len(d.chunks)))
	return nil
}

func (d *Sparse) do(r *block.Request) error {
	switch r.Op {
	case block.Discard, block.WriteZeroes:
		return d.erase(r.Offset, r.Length, r.Op == block.WriteZeroes)
	case block.Flush:
		return d.gone()
	}
	at := r.Offset
	for _, p := range r.Pieces {
		for len(p) > 0 {
			n := min(uint64(len(p)), page-at%page)
			err := d.copy(at, p[:n], r.Op == block.Write)
			if err != nil {
				return err
			}
			p, at = p[n:], at+n
		}
	}
	return nil
}

func (d *Sparse) gone() error {
	if d.closed.Load() {
		return block.ErrGone
	}
	return nil
}

// erase frees whole pages, and zeroes the partial pages at the ends.
func (d *Sparse) erase(at, n uint64, zero bool) error {
	for end := at + n; at < end; {
		now := min(end-at, chunkSize-at%chunkSize)
		if d.chunks[at/chunkSize].Load() != nil || zero && at < uint64(len(d.base)) {
			if err := d.eraseIn(at, now, zero); err != nil {
				return err
			}
		}
		at += now
	}
	return d.gone()
}
