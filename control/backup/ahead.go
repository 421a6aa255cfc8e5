package backup

import (
	"crypto/sha256"

	"ringo/internal/panics"
)

// readAhead reads and checks the next chunks of a page on other goroutines, which end by themselves. It
// changes nothing in the folder and reports no error: chunks.get does both when the reader gets there.
type readAhead struct {
	queue []*fetch
	next  uint64 // the entry of the page that is looked at next
	free  [][]byte
}

// fetch is the read of one chunk.
type fetch struct {
	sum    Sum
	buffer []byte
	intact bool
	done   chan struct{}
}

// take returns the chunk of entry i, which is not zeroes; nil if it is not intact.
func (a *readAhead) take(c *chunks, p page, i uint64) []byte {
	for len(a.queue) > 0 && a.queue[0].sum != *p.at(i) { // the reader has jumped
		a.recycle(a.pop().buffer)
	}
	if len(a.queue) == 0 {
		a.next = i
	}
	for ; len(a.queue) <= workers() && a.next < uint64(len(p)/sha256.Size); a.next++ {
		// The reader keeps the last chunk, so a repetition needs no read.
		if s := *p.at(a.next); s != (Sum{}) && (len(a.queue) == 0 || s != a.queue[len(a.queue)-1].sum) {
			a.start(c, s)
		}
	}
	f := a.pop()
	if !f.intact {
		a.recycle(f.buffer)
		return nil
	}
	return f.buffer
}

func (a *readAhead) start(c *chunks, s Sum) {
	f := &fetch{sum: s, done: make(chan struct{})}
	if n := len(a.free); n > 0 {
		f.buffer, a.free = a.free[n-1], a.free[:n-1]
	} else {
		f.buffer = make([]byte, 0, chunkRoom)
	}
	a.queue = append(a.queue, f)
	panics.Go(func() {
		defer close(f.done)
		data, err := c.files.Read(s.path())
		if err == nil {
			data, err = s.unpack(decoder(), data, f.buffer)
		}
		if f.intact = err == nil && len(data) == chunkSize; f.intact {
			f.buffer = data
		}
	})
}

// pop waits for the oldest fetch.
func (a *readAhead) pop() *fetch {
	f := a.queue[0]
	a.queue = a.queue[1:]
	<-f.done
	return f
}

// recycle takes the buffer of a chunk that nobody uses, or nil.
func (a *readAhead) recycle(buffer []byte) {
	if buffer != nil && len(a.free) <= workers() {
		a.free = append(a.free, buffer)
	}
}
