package state

import (
	"bytes"
	"fmt"

	"ringo/memory"
	"ringo/snapshot"
)

// Piece is how many bytes of guest memory a section holds at most.
const Piece = uint64(memory.Page2M)

// SchemaMemory is a run of nonzero pages of guest RAM.
var SchemaMemory = snapshot.Schema{Name: "memory", Version: 1}

// ramState saves and restores guest RAM.
type ramState struct{ space *memory.Space }

// save writes all nonzero pages. A page that is not in the stream reads as zeros.
func (r ramState) save(w *snapshot.Writer) error {
	buf := make([]byte, Piece)
	for _, s := range r.space.Slots() {
		for at := uint64(0); at < s.Size; {
			n, held := r.space.Stretch(s.GPA+memory.GPA(at), s.Size-at)
			if held {
				if err := r.savePiece(w, s.GPA+memory.GPA(at), buf[:n]); err != nil {
					return err
				}
			}
			at += n
		}
	}
	return nil
}

// savePiece writes the pages from g on that are not all zeros; p is the buffer
// for all of them.
func (r ramState) savePiece(w *snapshot.Writer, g memory.GPA, p []byte) error {
	if err := r.space.ReadAt(p, g); err != nil {
		return err
	}
	return NonzeroRuns(p, func(at int, run []byte) error { return saveRun(w, g+memory.GPA(at), run) })
}

var zeroPage [memory.Page4K]byte

// NonzeroRuns calls f for all parts of p whose pages are not all zeros. The last page may
// be cut short.
func NonzeroRuns(p []byte, f func(at int, run []byte) error) error {
	for at := 0; at < len(p); {
		n := nonzero(p[at:])
		if n == 0 {
			at += len(zeroPage)
			continue
		}
		if err := f(at, p[at:at+n]); err != nil {
			return err
		}
		at += n
	}
	return nil
}

// nonzero is the length in bytes of the run of nonzero pages at the start of p.
func nonzero(p []byte) int {
	n := 0
	for n < len(p) {
		page := p[n:min(n+len(zeroPage), len(p))]
		if bytes.Equal(page, zeroPage[:len(page)]) {
			break
		}
		n += len(page)
	}
	return n
}

func saveRun(w *snapshot.Writer, g memory.GPA, p []byte) error {
	e := snapshot.NewEncoder(SchemaMemory)
	e.Uint64("gpa", uint64(g))
	e.Bytes("content", p)
	payload, err := e.Payload()
	if err != nil {
		return err
	}
	return w.Section(&snapshot.Section{Schema: SchemaMemory, Instance: "ram", Repeat: true, Payload: payload})
}

// restore writes a part of guest memory.
func (r ramState) restore(s *snapshot.Section) error {
	if err := s.Require(SchemaMemory); err != nil {
		return fmt.Errorf("after the devices: %w", err)
	}
	d := s.Decoder()
	g := d.Uint64("gpa")
	p := d.Bytes("content", int(Piece))
	if err := d.Done(); err != nil {
		return err
	}
	return r.space.WriteROM(p, memory.GPA(g))
}
