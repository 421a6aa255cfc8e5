package block

import (
	"fmt"
	"io"
)

// waiter is the Completer of a synchronous request.
type waiter chan struct{}

func (w waiter) Complete(*Request, bool) { w <- struct{}{} }

// Do submits one request and waits for it. It is for sequential users, such as readers of tables.
func Do(d Disk, r *Request) error {
	w := make(waiter, 1)
	r.Done = w
	d.Submit(0, []*Request{r})
	<-w
	if r.Err != nil {
		return fmt.Errorf("%s of %d bytes at %d: %w", r.Op, r.Length, r.Offset, r.Err)
	}
	return nil
}

// ReadAt fills p from the disk.
func ReadAt(d Disk, p []byte, off uint64) error {
	return Do(d, &Request{Op: Read, Offset: off, Length: uint64(len(p)), Pieces: [][]byte{p}})
}

// WriteAt writes p to the disk.
func WriteAt(d Disk, p []byte, off uint64) error {
	return Do(d, &Request{Op: Write, Offset: off, Length: uint64(len(p)), Pieces: [][]byte{p}})
}

// Sync makes earlier writes durable.
func Sync(d Disk) error { return Do(d, &Request{Op: Flush}) }

// reader adapts a disk for the parsers of partition tables and archives.
type reader struct{ d Disk }

// Reader gives the disk as an io.ReaderAt, whose reads need not be aligned. It has NextData too.
func Reader(d Disk) io.ReaderAt { return reader{d} }

// NextData returns the next range that may hold data; see Disk.NextData.
func (r reader) NextData(at uint64) (start, length uint64) { return r.d.NextData(at) }

// ReadAt reads the whole sectors that cover p.
func (r reader) ReadAt(p []byte, off int64) (int, error) {
	info := r.d.Info()
	if off < 0 || uint64(off) > info.Size {
		return 0, fmt.Errorf("read at %d of a disk of %d bytes: %w", off, info.Size, ErrRange)
	}
	n := min(uint64(len(p)), info.Size-uint64(off))
	unit := uint64(max(info.Sector, 1))
	from, to := uint64(off)/unit*unit, (uint64(off)+n+unit-1)/unit*unit
	buf := make([]byte, to-from)
	if err := ReadAt(r.d, buf, from); err != nil {
		return 0, err
	}
	copy(p[:n], buf[uint64(off)-from:])
	if n < uint64(len(p)) {
		return int(n), io.EOF
	}
	return int(n), nil
}
