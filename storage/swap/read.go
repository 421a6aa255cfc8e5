package swap

import (
	"errors"
	"time"

	"ringo/memory"
	"ringo/storage/block"
)

// readTries is how often a read is tried that fails for good, or whose data does not open.
const readTries = 3

var (
	errNoPage   = errors.New("the page is not in swap")
	errTampered = errors.New("the disk returned other data than was written")
)

// read is one call of Read.
type read struct {
	area   *Area
	extent *extent
	gpa    memory.GPA
	pages  int
	done   func([]byte, error)
}

// readers are the buffers of one size, and the reads that wait for one.
type readers struct {
	idle    []*reader
	waiting []read
}

// reader is a buffer with the request that fills it.
type reader struct {
	device  *Device
	pool    *readers
	buf     []byte
	request block.Request
	piece   [1][]byte
	batch   [1]*block.Request
	label   label
	seals   [memory.SwapReadPages]seal

	read
	tries int
}

// Read implements memory.Swap.
func (a *Area) Read(g memory.GPA, pages int, done func([]byte, error)) {
	d := a.device
	pool := &d.runs
	if pages == 1 {
		pool = &d.pages
	}
	d.mu.Lock()
	x := read{a, a.extents[g&^chunkMask], g, pages, done}
	if x.extent == nil {
		d.mu.Unlock()
		done(nil, errNoPage)
		return
	}
	d.reading.began(x.extent)
	last := len(pool.idle) - 1
	if last < 0 {
		pool.waiting = append(pool.waiting, x)
		d.mu.Unlock()
		return
	}
	r := pool.idle[last]
	pool.idle = pool.idle[:last]
	d.mu.Unlock()
	r.read, r.tries = x, 0
	r.submit()
}

func (r *reader) submit() {
	r.piece[0] = r.buf[:r.pages*pageSize]
	r.request = block.Request{
		Op: block.Read, Offset: r.extent.offset(r.gpa), Length: uint64(r.pages * pageSize), Pieces: r.piece[:], Priority: true, Done: r,
	}
	r.batch[0] = &r.request
	r.device.disk.Submit(0, r.batch[:])
}

// Complete implements block.Completer.
func (r *reader) Complete(request *block.Request, _ bool) {
	d, err := r.device, request.Err
	d.mu.Lock()
	d.reading.noted(err, &d.writing)
	wanted := !r.extent.released && !r.area.closed
	for i := range r.pages {
		r.seals[i] = r.extent.seals.get(r.gpa + memory.GPA(i*pageSize))
	}
	d.mu.Unlock()
	again := transient(err)
	if err == nil {
		err = r.open()
	}
	if err != nil && !again {
		r.tries++
		again = r.tries < readTries
	}
	switch {
	case again && wanted:
		time.AfterFunc(retryTime, r.submit)
		return
	case err != nil:
		r.done(nil, err)
	default:
		r.done(r.piece[0], nil)
	}
	r.next()
}

// open decrypts the pages in place.
func (r *reader) open() error {
	for i, s := range r.seals[:r.pages] {
		sealed := r.buf[i*pageSize:][:pageSize+tagSize]
		behind := [tagSize]byte(sealed[pageSize:])
		copy(sealed[pageSize:], s.tag[:])
		iv, additional := r.label.set(s.nonce, r.gpa+memory.GPA(i*pageSize))
		if _, err := r.area.aead.Open(sealed[:0], iv, sealed, additional); err != nil {
			return errTampered
		}
		copy(sealed[pageSize:], behind[:])
	}
	return nil
}

// next ends the read, and takes the one that has waited longest.
func (r *reader) next() {
	d, pool := r.device, r.pool
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ended(&d.reading, r.extent)
	r.read, r.tries = (read{}), 0
	if len(pool.waiting) == 0 {
		pool.idle = append(pool.idle, r)
		return
	}
	r.read, pool.waiting[0], pool.waiting = pool.waiting[0], read{}, pool.waiting[1:]
	go r.submit() // a disk that completes at once would recurse
}
