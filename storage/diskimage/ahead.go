package diskimage

import (
	"bytes"
	"io"
	"runtime"
	"sync"

	"ringo/storage/inflate"
)

const (
	// batchBytes is the room of a batch for compressed data and its content. A larger cluster or grain is
	// decompressed when it is opened.
	batchBytes   = 512 << 10
	batchExtents = 256
	maxBatches   = 8
)

// deflated is the compressed data of an extent, for decompression ahead of the reader.
type deflated struct {
	// locate may read the file.
	locate func() (File, error)
	zlib   bool
	// The content has at least the extent's length and at most size; without zlib, size exactly.
	size uint64
	// claim is told how many bytes the data has taken, once the extent is opened.
	claim func(used uint64) error
}

// readAhead yields the extents of a walk in their order, and decompresses those to come on other goroutines.
// Only its caller reads the file. An extent with any problem keeps its own open, which reports that when
// the reader gets there.
type readAhead struct {
	walk func() (extent, error, bool)
	held *extent // did not fit into the last batch
	done bool    // the walk has ended, with err
	err  error

	queue []*batch // the first has the extent that next has returned last
	taken int      // extents of that one
}

// batch is a run of extents that one goroutine decompresses.
type batch struct {
	extents []extent
	jobs    []job
	buffer  []byte // nil until an extent is compressed
	used    uint64
	decoder *inflate.Decoder
	running sync.WaitGroup
}

type job struct {
	extent        int
	packed, plain []byte
}

// next returns the next extent, after which the data of the last one is invalid.
func (a *readAhead) next() (extent, error, bool) {
	if len(a.queue) == 0 || a.taken == len(a.queue[0].extents) {
		var free *batch
		if len(a.queue) > 0 {
			free, a.queue, a.taken = a.queue[0], a.queue[1:], 0
		}
		for !a.done && len(a.queue) < min(2*runtime.GOMAXPROCS(0), maxBatches) {
			if free == nil {
				free = &batch{}
			}
			a.fill(free)
			if len(free.extents) > 0 {
				a.queue, free = append(a.queue, free), nil
			}
		}
		if len(a.queue) == 0 {
			return extent{}, a.err, a.err != nil
		}
		a.queue[0].running.Wait()
	}
	a.taken++
	return a.queue[0].extents[a.taken-1], nil, true
}

// fill gives a batch the next extents, and starts it.
func (a *readAhead) fill(b *batch) {
	b.extents, b.jobs, b.used = b.extents[:0], b.jobs[:0], 0
	for len(b.extents) < batchExtents {
		if a.held == nil {
			e, err, more := a.walk()
			if err != nil || !more {
				a.done, a.err = true, err
				break
			}
			a.held = &e
		}
		if !b.add(*a.held) {
			break
		}
		a.held = nil
	}
	if len(b.jobs) > 0 {
		b.running.Go(b.decompress)
	}
}

// wait returns when no goroutine is left.
func (a *readAhead) wait() {
	for _, b := range a.queue {
		b.running.Wait()
	}
}

// add reads the compressed data of an extent. It returns false if that needs another batch.
func (b *batch) add(e extent) bool {
	if d := e.deflated; d != nil {
		f, err := d.locate()
		switch need := f.size + d.size; {
		case err != nil || need > batchBytes:
		case need > batchBytes-b.used:
			return false
		default:
			if b.buffer == nil {
				b.buffer, b.decoder = make([]byte, batchBytes), new(inflate.Decoder)
			}
			room := b.buffer[b.used:][:need]
			if _, err := io.ReadFull(f.Reader(), room[:f.size]); err == nil {
				b.jobs, b.used = append(b.jobs, job{len(b.extents), room[:f.size], room[f.size:]}), b.used+need
			}
		}
	}
	b.extents = append(b.extents, e)
	return true
}

// decompress replaces the open of each extent whose data is valid.
func (b *batch) decompress() {
	for _, j := range b.jobs {
		e := &b.extents[j.extent]
		d := e.deflated
		n := 0
		used := len(j.packed)
		ok := false
		if d.zlib {
			n, ok = b.decoder.Zlib(j.plain, j.packed)
			ok = ok && uint64(n) >= e.length
		} else {
			n, used, ok = b.decoder.Deflate(j.plain, j.packed)
			ok = ok && n == len(j.plain)
		}
		if ok {
			e.open = func() (io.Reader, error) { return bytes.NewReader(j.plain[:n]), d.claim(uint64(used)) }
		}
	}
}
