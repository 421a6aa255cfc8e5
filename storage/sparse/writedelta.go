package sparse

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"sync"
)

const (
	// windows is how many buffers of readSize a delta stream has: one is written while the others are read.
	windows = 3
	// maxPieces is the most reads and holes of a window.
	maxPieces = 32
)

// window is the next part of a delta stream. Its pieces are read in parallel.
type window struct {
	buf     []byte
	pieces  []piece
	reading sync.WaitGroup
}

// piece is a hole or data.
type piece struct {
	at, hole uint64
	data     []byte
	err      error
}

// planner cuts ranges into pieces.
type planner struct {
	disk    io.ReaderAt
	next    Ranges
	at, end uint64 // what is left of the current range
	// dataStart and dataEnd are what NextData gave last: it serves many small ranges.
	dataStart, dataEnd uint64
	done               bool
}

// WriteDelta writes the ranges of a disk from an offset on. It does not read the holes of a Mapped. It
// reads ahead, small ranges in parallel, and returns when none of its reads is in flight.
func WriteDelta(w io.Writer, disk io.ReaderAt, from, size uint64, next Ranges) error {
	plan, out := planner{disk: disk, next: next, at: from, end: from}, recordWriter{to: w}
	var ring [windows]window
	for i := range ring {
		defer ring[i].reading.Wait()
		plan.start(&ring[i])
	}
	for i := 0; len(ring[i].pieces) > 0; i = (i + 1) % windows {
		if err := ring[i].writeTo(&out); err != nil {
			return err
		}
		plan.start(&ring[i])
	}
	return out.record(size, 0, nil)
}

// start gives a window the next pieces, and begins to read them.
func (p *planner) start(w *window) {
	w.pieces = w.pieces[:0]
	for used := uint64(0); used < readSize && len(w.pieces) < maxPieces && p.advance(); {
		if p.at < p.dataStart {
			hole := min(p.dataStart, p.end) - p.at
			w.pieces, p.at = append(w.pieces, piece{at: p.at, hole: hole}), p.at+hole
			continue
		}
		if w.buf == nil {
			w.buf = make([]byte, readSize)
		}
		n := min(min(p.dataEnd, p.end)-p.at, readSize)
		if n > readSize-used {
			break
		}
		w.pieces, p.at, used = append(w.pieces, piece{at: p.at, data: w.buf[used:][:n]}), p.at+n, used+n
	}
	for i := range w.pieces {
		if x := &w.pieces[i]; x.hole == 0 {
			w.reading.Go(func() {
				if n, err := p.disk.ReadAt(x.data, int64(x.at)); n < len(x.data) {
					x.err = fmt.Errorf("read at %d: %w", x.at, cmp.Or(err, io.ErrUnexpectedEOF))
				}
			})
		}
	}
}

// advance reports whether anything is left, and finds the next data.
func (p *planner) advance() bool {
	if p.at == p.end && !p.done {
		start, length := p.next(p.at)
		p.at, p.end, p.done = start, start+length, length == 0
	}
	if p.done || p.at < p.dataEnd {
		return !p.done
	}
	p.dataStart, p.dataEnd = p.at, ^uint64(0)
	if m, ok := p.disk.(Mapped); ok {
		start, length := m.NextData(p.at)
		p.dataStart = start
		if length > 0 { // otherwise start is the end of the disk, and a read behind it fails
			p.dataEnd = start + length
		}
	}
	return true
}

func (w *window) writeTo(out *recordWriter) (err error) {
	w.reading.Wait()
	for _, x := range w.pieces {
		if err = cmp.Or(err, x.err); err == nil && x.hole > 0 {
			err = out.record(x.at, x.hole, nil)
		}
		for p, at := x.data, x.at; len(p) > 0 && err == nil; {
			zeroes, data := NextRun(p, at)
			err = out.record(at, uint64(zeroes), data)
			p, at = p[zeroes+len(data):], at+uint64(zeroes+len(data))
		}
	}
	return err
}

type recordWriter struct {
	to     io.Writer
	header [deltaHeaderSize]byte
}

func (w *recordWriter) record(at, zeroes uint64, data []byte) error {
	binary.BigEndian.PutUint64(w.header[:], at)
	binary.BigEndian.PutUint64(w.header[8:], zeroes)
	binary.BigEndian.PutUint32(w.header[16:], uint32(len(data)))
	_, err := w.to.Write(w.header[:])
	if err == nil && len(data) > 0 {
		_, err = w.to.Write(data)
	}
	return err
}
