package swap

import (
	"time"

	"ringo/memory"
	"ringo/storage/block"
)

// write is a buffer with the requests that write it, one for each run of pages.
type write struct {
	buf      []byte
	requests [writePages]block.Request
	pieces   [writePages][]byte
	batch    []*block.Request
	label    label

	area        *Area
	extent      *extent
	nonce       uint64 // the last one used
	room, pages int
	done        func(error)

	// The device's lock guards these.
	left int
	err  error
}

// Begin implements memory.Swap.
func (a *Area) Begin(chunk memory.GPA, pages int) (memory.SwapWrite, error) {
	d := a.device
	d.mu.Lock()
	defer d.mu.Unlock()
	last := len(d.writes) - 1
	if last < 0 || time.Now().Before(d.paused) {
		return nil, errBusy
	}
	e, err := a.extentOf(chunk)
	if err != nil {
		return nil, err
	}
	w := d.writes[last]
	d.writes = d.writes[:last]
	w.area = a
	w.extent = e
	w.nonce = a.nonce
	w.room = min(pages, writePages)
	w.pages = 0
	w.batch = w.batch[:0]
	a.nonce += uint64(w.room)
	d.writing.began(e)
	return w, nil
}

// Room implements memory.SwapWrite.
func (w *write) Room() int { return w.room }

// Add implements memory.SwapWrite.
func (w *write) Add(g memory.GPA, page []byte) {
	if w.pages == w.room {
		panic("swap: a write has more pages than nonces")
	}
	at := w.buf[w.pages*pageSize:]
	w.pages, w.nonce = w.pages+1, w.nonce+1
	iv, additional := w.label.set(w.nonce, g)
	w.area.aead.Seal(at[:0], iv, page, additional)
	w.area.device.mu.Lock()
	w.extent.seals.set(g, seal{w.nonce, [tagSize]byte(at[pageSize:])})
	w.area.device.mu.Unlock()

	n, offset := len(w.batch), w.extent.offset(g)
	if n == 0 || w.batch[n-1].Offset+w.batch[n-1].Length != offset {
		w.pieces[n] = at[:0]
		w.requests[n] = block.Request{Op: block.Write, Offset: offset, Pieces: w.pieces[n : n+1], FUA: w.area.device.fua, Done: w}
		w.batch, n = append(w.batch, &w.requests[n]), n+1
	}
	w.batch[n-1].Length += uint64(pageSize)
	w.pieces[n-1] = w.pieces[n-1][:w.batch[n-1].Length]
}

// Start implements memory.SwapWrite.
func (w *write) Start(done func(error)) {
	w.done = done
	w.submit()
}

func (w *write) submit() {
	w.left, w.err = len(w.batch)+1, nil // the last count keeps batch from being reused during Submit
	if len(w.batch) > 0 {
		for _, r := range w.batch {
			r.Err = nil
		}
		w.area.device.disk.Submit(0, w.batch)
	}
	w.completed(nil)
}

// Complete implements block.Completer.
func (w *write) Complete(r *block.Request, _ bool) { w.completed(r.Err) }

// completed counts one request. A write that may still reach the disk is repeated until it has.
func (w *write) completed(err error) {
	d := w.area.device
	d.mu.Lock()
	if w.err == nil || transient(err) {
		w.err = err
	}
	w.left--
	if w.left > 0 {
		d.mu.Unlock()
		return
	}
	err, done := w.err, w.done
	if len(w.batch) > 0 {
		d.writing.noted(err, &d.reading)
	}
	if transient(err) && !w.area.closed {
		d.mu.Unlock()
		time.AfterFunc(retryTime, w.submit)
		return
	}
	if err != nil {
		d.paused = time.Now().Add(pauseTime)
	}
	d.ended(&d.writing, w.extent)
	w.area, w.extent, w.done = nil, nil, nil
	d.writes = append(d.writes, w)
	d.mu.Unlock()
	done(err)
}
