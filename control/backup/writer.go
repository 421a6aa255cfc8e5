package backup

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"ringo/internal/panics"
)

// chunkStore is a folder or an archive.
type chunkStore interface {
	put(data []byte) (s Sum, stored uint64, err error)
	get(s Sum, size int) ([]byte, error)
}

// Writer copies a disk into a folder or an archive, from its Done on. It takes ranges in ascending order; what lies
// between them stays as the disk's index has it. It is not used after an error, except for Sync.
type Writer struct {
	chunks chunkStore
	disk   *Disk
	at     uint64 // up to where the ranges were taken in
	zeroes uint64 // follow at; they are collected, so that whole chunks of them cost nothing

	page     page // nil: none is loaded
	pageAt   uint64
	chunk    []byte // the current chunk, filled up to at; nil if nothing of it was written
	old      []byte // the earlier content of a chunk, which may have several changed ranges
	oldSum   Sum
	slots    chan struct{}
	running  panics.Group
	received uint64

	mu     sync.Mutex // guards what follows, and the entries of page
	stored uint64
	err    error
}

// Writer begins or continues a disk.
func (f *Folder) Writer(d *Disk) *Writer { return newWriter(f.chunks, d, workers()) }

func newWriter(to chunkStore, d *Disk, workers int) *Writer {
	return &Writer{chunks: to, disk: d, at: d.Done, slots: make(chan struct{}, workers)}
}

// Write takes zeroes at an offset, and data behind them.
func (w *Writer) Write(at, zeroes uint64, data []byte) error {
	if end := at + zeroes + uint64(len(data)); at < w.at+w.zeroes || end < at || end > w.disk.Size {
		return w.fail(fmt.Errorf("the range from %d to %d is out of order", at, end))
	}
	var err error
	if at > w.at+w.zeroes {
		if err = w.addZeroes(); err == nil {
			err = w.skip(at)
		}
	}
	w.zeroes += zeroes
	if err == nil && len(data) > 0 {
		w.received += uint64(len(data))
		err = w.addZeroes()
	}
	for err == nil && len(data) > 0 {
		n := min(uint64(len(data)), chunkSize-w.at%chunkSize)
		err, data = w.add(data[:n]), data[n:]
	}
	return w.fail(err)
}

// addZeroes adds the pending run of zeroes to the disk.
func (w *Writer) addZeroes() (err error) {
	for err == nil && w.zeroes > 0 {
		n := min(w.zeroes, chunkSize-w.at%chunkSize)
		w.zeroes -= n
		if n < chunkSize {
			err = w.add(zeroChunk()[:n])
		} else if err = w.load(); err == nil {
			*w.entry() = Sum{}
			w.at += n
		}
	}
	return err
}

// fail notes an error, and returns the first one.
func (w *Writer) fail(err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = cmp.Or(w.err, err)
	return w.err
}

// entry returns the current chunk's entry in the loaded page. No worker has it yet.
func (w *Writer) entry() *Sum { return w.page.at(w.at % pageSpan / chunkSize) }

// skip moves to an offset, and fills the chunks that are written in part with their earlier content.
func (w *Writer) skip(to uint64) error {
	for w.at < to {
		if w.chunk == nil {
			if w.at = to - to%chunkSize; w.at == to {
				break
			}
		}
		if err := w.load(); err != nil {
			return err
		}
		if sum := *w.entry(); w.old == nil || w.oldSum != sum {
			var err error
			if w.old, err = w.chunks.get(sum, chunkSize); err != nil {
				return err
			}
			w.oldSum = sum
		}
		from := w.at % chunkSize
		if err := w.add(w.old[from:min(chunkSize, from+to-w.at)]); err != nil {
			return err
		}
	}
	return nil
}

// add appends to the current chunk, and has a worker store it once it is full.
func (w *Writer) add(data []byte) error {
	if err := w.load(); err != nil {
		return err
	}
	if w.chunk == nil {
		w.chunk = make([]byte, 0, chunkSize)
	}
	entry := w.entry()
	w.chunk, w.at = append(w.chunk, data...), w.at+uint64(len(data))
	if full := w.chunk; len(full) == chunkSize {
		w.chunk = nil
		w.slots <- struct{}{}
		w.running.Go(func() {
			defer func() { <-w.slots }()
			sum, stored, err := w.chunks.put(full)
			w.mu.Lock()
			defer w.mu.Unlock()
			*entry, w.stored, w.err = sum, w.stored+stored, cmp.Or(w.err, err)
		})
	}
	return nil
}

// load gets the page of the current position.
func (w *Writer) load() error {
	n := w.at / pageSpan
	if w.page != nil && w.pageAt == n {
		return nil
	}
	if err := w.storePage(n * pageSpan); err != nil {
		return err
	}
	p, err := w.chunks.get(w.disk.Index[n], pageSize)
	w.page, w.pageAt = slices.Clone(p), n
	return err
}

// storePage waits for the workers, and enters the loaded page into the disk, which is then done up to an offset.
func (w *Writer) storePage(done uint64) error {
	w.running.Wait()
	if err := w.fail(nil); err != nil || w.page == nil {
		return err
	}
	sum, stored, err := w.chunks.put(w.page)
	if err != nil {
		return err
	}
	d := w.disk
	d.Index[w.pageAt], d.Done = sum, min(done, d.Size)
	d.Received = d.Received + w.received
	d.Stored = d.Stored + w.stored + stored
	w.received = 0
	w.stored = 0
	return nil
}

// Sync enters the whole chunks that were written into the disk, for SavePartial.
func (w *Writer) Sync() error {
	_ = w.fail(w.addZeroes()) // storePage returns it
	return w.fail(w.storePage(w.at - w.at%chunkSize))
}

// Finish completes the disk.
func (w *Writer) Finish() error {
	err := w.addZeroes()
	end := w.at - w.at%chunkSize + chunkSize
	if err == nil && w.chunk != nil {
		if err = w.skip(min(end, w.disk.Size)); err == nil && w.chunk != nil {
			err = w.add(zeroChunk()[:end-w.at])
		}
	}
	_ = w.fail(err) // storePage returns it
	if err := w.storePage(w.disk.Size); err != nil {
		return w.fail(err)
	}
	w.disk.Done = w.disk.Size
	return nil
}
