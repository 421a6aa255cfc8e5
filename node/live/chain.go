package live

import (
	"encoding/binary"
	"fmt"
	"io"

	"ringo/memory"
)

// A record is a stream in a chain of frames. Each frame begins with the link to the next and the number of bytes that it has.
// A link is a frame's address, plus largeLink for a frame of 2 MiB. 0 ends the chain.
const (
	headerBytes = 16
	largeLink   = 1
	// smallFrames is how many frames of 4 KiB a chain has before it asks for large ones.
	smallFrames = 128
)

type link uint64

func (l link) frame() (memory.HPA, memory.PageSize) {
	if l&largeLink != 0 {
		return memory.HPA(l &^ largeLink), memory.Page2M
	}
	return memory.HPA(l), memory.Page4K
}

// chainWriter writes a record into frames, which it holds for the next start.
type chainWriter struct {
	frames memory.PageAllocator
	keeper memory.Keeper
	links  []link
	last   []byte // the last frame, as far as it is written
}

// Write implements io.Writer.
func (w *chainWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if len(w.last) == cap(w.last) {
			if err := w.grow(); err != nil {
				return len(p) - len(rest), err
			}
		}
		n := min(len(rest), cap(w.last)-len(w.last))
		w.last, rest = append(w.last, rest[:n]...), rest[n:]
		binary.LittleEndian.PutUint64(w.last[8:], uint64(len(w.last)-headerBytes))
	}
	return len(p), nil
}

func (w *chainWriter) grow() error {
	next, err := w.alloc()
	if err != nil {
		return fmt.Errorf("no memory for its record: %w", err)
	}
	if w.last != nil {
		binary.LittleEndian.PutUint64(w.last, uint64(next))
	}
	w.keeper.Hold(next.frame())
	w.links, w.last = append(w.links, next), bytesOf(w.frames, next)[:headerBytes]
	return nil
}

func (w *chainWriter) alloc() (link, error) {
	if len(w.links) >= smallFrames {
		if h, err := w.frames.Alloc(memory.Page2M); err == nil {
			return link(h) | largeLink, nil
		}
	}
	h, err := w.frames.Alloc(memory.Page4K)
	return link(h), err
}

// first returns the link by which the record is found.
func (w *chainWriter) first() link { return w.links[0] }

// wipe erases a record that has secrets.
func (w *chainWriter) wipe() {
	for _, l := range w.links {
		clear(bytesOf(w.frames, l))
	}
}

// free gives the frames back.
func (w *chainWriter) free() {
	for _, l := range w.links {
		w.frames.Free(l.frame())
	}
}

// chainReader reads a record. It claims no frame, so that a fallback can read it again.
type chainReader struct {
	frames memory.PageAllocator
	keeper memory.Keeper
	next   link
	seen   map[link]bool
	rest   []byte
}

// Read implements io.Reader.
func (r *chainReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.next == 0 {
			return 0, io.EOF
		}
		if r.seen[r.next] || !r.keeper.IsKept(r.next.frame()) {
			return 0, fmt.Errorf("its record at %#x: %w", uint64(r.next), memory.ErrNotKept)
		}
		r.seen[r.next] = true
		frame := bytesOf(r.frames, r.next)
		n := min(binary.LittleEndian.Uint64(frame[8:]), uint64(len(frame)-headerBytes))
		r.next, r.rest = link(binary.LittleEndian.Uint64(frame)), frame[headerBytes:][:n]
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// wipe erases what has been read of a record that is spent.
func (r *chainReader) wipe() {
	for l := range r.seen {
		clear(bytesOf(r.frames, l))
	}
}
