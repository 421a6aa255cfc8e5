package ram

import (
	"fmt"
	"sync"

	"ringo/memory"
	"ringo/storage/block"
)

const (
	page      = uint64(memory.Page4K)
	chunkSize = 512 * page
	// chunkBytes is the heap of a chunk: the size class that holds it.
	chunkBytes = 4864
)

// zeroes stands for a frame where the disk reads as zeroes though the file
// below has something else. No frame has this address.
const zeroes memory.HPA = 1

// chunk holds the frames of 2 MiB. A copy from or to a frame holds mu for reading, so that the
// frame is not freed meanwhile.
type chunk struct {
	mu     sync.RWMutex // protects the fields below
	frames [chunkSize / page]memory.HPA
	used   int  // frames that are not 0
	gone   bool // it was empty, and is not the disk's any more
}

// lock gives the chunk of an address, locked, and makes it if it is missing. No write fails for
// its heap: a chunk stays only while it has a frame or hides a part of the file below.
func (d *Sparse) lock(at uint64) *chunk {
	for slot := &d.chunks[at/chunkSize]; ; {
		c := slot.Load()
		if c == nil {
			c = new(chunk)
			c.mu.Lock()
			if !slot.CompareAndSwap(nil, c) {
				continue
			}
			d.account.Force(chunkBytes)
			return c
		}
		c.mu.Lock()
		if !c.gone {
			return c
		}
		c.mu.Unlock()
	}
}

// unlock unlocks a chunk, and frees it if it is empty.
func (d *Sparse) unlock(c *chunk, at uint64) {
	if c.used == 0 {
		c.gone = true
		d.chunks[at/chunkSize].Store(nil)
		d.account.Give(chunkBytes)
	}
	c.mu.Unlock()
}

// movePage is the fast path for a request that reads or writes one whole page which has a frame.
// Such a request is valid: a read-only disk has no frames. If it is false, nothing was done.
func (d *Sparse) movePage(r *block.Request) bool {
	at := r.Offset
	if r.Op > block.Write || r.Length != page || at%page != 0 || at >= d.info.Size&^(page-1) ||
		len(r.Pieces) != 1 || len(r.Pieces[0]) != int(page) {
		return false
	}
	c := d.chunks[at/chunkSize].Load()
	if c == nil {
		return false
	}
	c.mu.RLock()
	f := c.frames[at%chunkSize/page]
	if f > zeroes {
		from, to := d.bytes(f), (*[page]byte)(r.Pieces[0])
		if r.Op == block.Write {
			from, to = to, from
		}
		copyPage(to, from)
	}
	c.mu.RUnlock()
	return f > zeroes
}

// copy reads or writes p, which lies in one page.
func (d *Sparse) copy(at uint64, p []byte, write bool) error {
	c := d.chunks[at/chunkSize].Load()
	if c == nil {
		if !write {
			d.below(at, p)
			return d.gone()
		}
		return d.first(at, p)
	}
	c.mu.RLock()
	f := c.frames[at%chunkSize/page]
	if write && f <= zeroes {
		c.mu.RUnlock()
		return d.first(at, p)
	}
	switch {
	case write:
		copy(d.bytes(f)[at%page:], p)
	case f > zeroes:
		copy(p, d.bytes(f)[at%page:])
	case f == zeroes:
		clear(p)
	default:
		d.below(at, p)
	}
	c.mu.RUnlock()
	return d.gone()
}

// below reads the base file, for a page without a frame.
func (d *Sparse) below(at uint64, p []byte) {
	n := 0
	if at < uint64(len(d.base)) {
		n = copy(p, d.base[at:])
	}
	clear(p[n:])
}

// first writes to a page that may have no frame yet.
func (d *Sparse) first(at uint64, p []byte) error {
	c := d.lock(at)
	defer d.unlock(c, at)
	f, err := d.take(c, at)
	if err == nil {
		copy(d.bytes(f)[at%page:], p)
	}
	return err
}

// take gives a page a frame with its current content, if it has none. The caller holds c.mu.
func (d *Sparse) take(c *chunk, at uint64) (memory.HPA, error) {
	slot := &c.frames[at%chunkSize/page]
	if *slot > zeroes || d.closed.Load() {
		return *slot, d.gone()
	}
	f, err := d.frames.Alloc(memory.Page4K)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", block.ErrNoSpace, err)
	}
	if *slot != zeroes {
		d.below(at/page*page, d.bytes(f)[:])
		c.used++
	}
	*slot = f
	d.used.Add(1)
	return f, nil
}

// drop gives a frame back. The caller holds c.mu.
func (d *Sparse) drop(c *chunk, n int) {
	if f := c.frames[n]; f > zeroes {
		d.frames.Free(f, memory.Page4K)
		d.used.Add(-1)
	}
	if c.frames[n] != 0 {
		c.frames[n] = 0
		c.used--
	}
}

// eraseIn erases a range of one chunk.
func (d *Sparse) eraseIn(at, length uint64, zero bool) error {
	c := d.lock(at)
	defer d.unlock(c, at)
	if d.closed.Load() {
		return block.ErrGone
	}
	for end := at + length; at < end; {
		now := min(end-at, page-at%page)
		n := int(at % chunkSize / page)
		whole := now == page || at%page == 0 && at+now == d.info.Size
		below := at < uint64(len(d.base))
		switch f := c.frames[n]; {
		case whole:
			d.drop(c, n)
			if zero && below {
				c.frames[n] = zeroes
				c.used++
			}
		case zero && (f > zeroes || f == 0 && below):
			f, err := d.take(c, at)
			if err != nil {
				return err
			}
			clear(d.bytes(f)[at%page:][:now])
		}
		at += now
	}
	return nil
}
