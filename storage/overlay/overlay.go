package overlay

import (
	"errors"
	"slices"
	"sync"

	"ringo/memory/budget"
	"ringo/storage/block"
)

const (
	sector   = 512
	pageSize = 4096
	// PageCost is the heap that a written page of 4 KiB takes.
	PageCost = pageSize + 64
)

// page holds the written sectors of 4 KiB. So no write has to read from below.
type page struct {
	data    *[pageSize]byte
	written uint8 // a bit for each sector
}

// Disk is a block.Disk that never writes to the disk below it.
type Disk struct {
	info    block.Info
	account *budget.Account
	failed  func(error)
	// reading counts the reads that have not been answered. It grows only under mu, and not after Close.
	reading sync.WaitGroup

	mu      sync.Mutex // guards what follows
	pages   map[uint64]page
	below   block.Disk // nil while it is detached
	waiting []*read    // for Attach
	closed  bool
}

// read is a request from above, with the request that it makes below.
type read struct {
	block.Request
	disk   *Disk
	above  *block.Request
	sentTo block.Disk
}

// New returns a detached disk with the size and the sectors of another. A write that does not fit the account fails with
// block.ErrNoSpace. failed gets the error of each read that the disk below fails, and must not block.
func New(below block.Info, account *budget.Account, failed func(error)) *Disk {
	info := block.Info{Size: below.Size, Sector: below.Sector, Physical: max(below.Physical, below.Sector), Queues: 1}
	return &Disk{info: info, account: account, failed: failed, pages: map[uint64]page{}}
}

// Attach gives a detached disk the one below it, which must have the same content each time.
func (d *Disk) Attach(below block.Disk) {
	d.mu.Lock()
	d.below = below
	waiting := d.waiting
	d.waiting = nil
	d.mu.Unlock()
	for _, r := range waiting {
		r.send()
	}
}

// Detach takes the disk below away. The caller may close that at once: reads that fail there are repeated after Attach.
func (d *Disk) Detach() {
	d.mu.Lock()
	below := d.below
	d.below = nil
	d.mu.Unlock()
	if below != nil {
		below.Abort(func(r *block.Request) bool { return d.readOf(r) != nil })
	}
}

// readOf returns this disk's read that has made a request, or nil.
func (d *Disk) readOf(below *block.Request) *read {
	if r, ok := below.Done.(*read); ok && r.disk == d {
		return r
	}
	return nil
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info { return d.info }

// Submit implements block.Disk.
func (d *Disk) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		if err := d.accept(r); err == nil && r.Op == block.Read {
			(&read{disk: d, above: r}).send()
		} else {
			r.Finish(err, false)
		}
	}
}

// accept counts a read, and carries out any other request.
func (d *Disk) accept(r *block.Request) error {
	if err := d.info.Check(r); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.closed:
		return block.ErrGone
	case r.Op == block.Read:
		d.reading.Add(1)
	case r.Op == block.Write || r.Op == block.WriteZeroes:
		return d.write(r)
	}
	return nil // nothing outlives the disk, and a discarded range may keep its content
}

// write keeps the sectors of a request. The caller holds mu.
func (d *Disk) write(r *block.Request) error {
	from := cursor{pieces: r.Pieces}
	for at := r.Offset; at < r.Offset+r.Length; at += sector {
		p := d.pages[at/pageSize]
		if p.data == nil {
			if !d.account.Take(PageCost) {
				return block.ErrNoSpace
			}
			p.data = new([pageSize]byte)
		}
		p.written |= bitOf(at)
		d.pages[at/pageSize] = p
		to := p.data[at%pageSize:][:sector]
		if r.Op == block.Write {
			from.each(at-r.Offset, func(piece []byte, done int) { copy(to[done:], piece) })
		} else {
			clear(to)
		}
	}
	return nil
}

func bitOf(at uint64) uint8 { return 1 << (at % pageSize / sector) }

// send passes a read to the disk below, or has it wait for one.
func (r *read) send() {
	d := r.disk
	d.mu.Lock()
	below, closed := d.below, d.closed
	if below == nil && !closed {
		d.waiting = append(d.waiting, r)
	}
	d.mu.Unlock()
	switch {
	case closed:
		r.finish(block.ErrGone)
	case below != nil:
		r.sentTo = below
		r.Request = block.Request{Op: block.Read, Offset: r.above.Offset, Length: r.above.Length, Pieces: r.above.Pieces, Done: r}
		below.Submit(0, []*block.Request{&r.Request})
	}
}

// Complete implements block.Completer.
func (r *read) Complete(*block.Request, bool) {
	d := r.disk
	d.mu.Lock()
	repeat := r.Err != nil && r.sentTo != d.below && !d.closed
	if r.Err == nil {
		d.patch(r.above)
	}
	d.mu.Unlock()
	if repeat {
		r.send()
		return
	}
	if r.Err != nil && !errors.Is(r.Err, block.ErrAborted) {
		d.failed(r.Err)
	}
	r.finish(r.Err)
}

func (r *read) finish(err error) {
	r.above.Finish(err, false)
	r.disk.reading.Done()
}

// patch lays the written sectors over what a request has read from below. The caller holds mu.
func (d *Disk) patch(r *block.Request) {
	if len(d.pages) == 0 {
		return
	}
	to := cursor{pieces: r.Pieces}
	for at := r.Offset; at < r.Offset+r.Length; at += sector {
		if p := d.pages[at/pageSize]; p.written&bitOf(at) != 0 {
			from := p.data[at%pageSize:][:sector]
			to.each(at-r.Offset, func(piece []byte, done int) { copy(piece, from[done:]) })
		}
	}
}

// cursor finds sectors in a scatter-gather list, in ascending order.
type cursor struct {
	pieces [][]byte
	start  uint64 // of the first piece
}

// each calls f with the parts of the sector at an offset, and with how many of its bytes precede each.
func (c *cursor) each(at uint64, f func(part []byte, done int)) {
	for done := 0; done < sector; {
		skip := at + uint64(done) - c.start
		if size := uint64(len(c.pieces[0])); skip >= size {
			c.pieces, c.start = c.pieces[1:], c.start+size
			continue
		}
		part := c.pieces[0][skip:]
		part = part[:min(len(part), sector-done)]
		f(part, done)
		done += len(part)
	}
}

// Abort implements block.Disk. A read that waits is given up, and so is one that the disk below gives up.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	var aborted []*read
	d.mu.Lock()
	below := d.below
	d.waiting = slices.DeleteFunc(d.waiting, func(r *read) bool {
		if !mine(r.above) {
			return false
		}
		aborted = append(aborted, r)
		return true
	})
	d.mu.Unlock()
	for _, r := range aborted {
		r.finish(block.ErrAborted)
	}
	if below != nil {
		below.Abort(func(q *block.Request) bool {
			r := d.readOf(q)
			return r != nil && mine(r.above)
		})
	}
}

// NextData implements block.Disk. It knows no holes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk. The size is fixed.
func (d *Disk) OnResize(func()) {}

// Close aborts the reads, and frees the writes. It leaves the disk below open.
func (d *Disk) Close() error {
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
	d.Abort(func(*block.Request) bool { return true })
	d.reading.Wait()

	d.mu.Lock()
	defer d.mu.Unlock()
	d.account.Give(uint64(len(d.pages)) * PageCost)
	d.pages = nil
	return nil
}
