package ft

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"

	"ringo/hv/migrate"
	"ringo/snapshot"
)

// The tags of records. A string is a length and that many bytes.
const (
	tagPage    = 'p' // page number: selects a page for tagData
	tagZero    = 'z' // page number, count: clears pages
	tagCount   = 'n' // count: sets the number of sections
	tagSection = 's' // index, size: resizes a section's payload, and selects it
	tagName    = 'i' // version, schema string, instance string: of the selected section
	tagData    = 'd' // offset, string: overwrites part of what is selected
)

// maxRecord is the size of the largest record, which has a page of data.
const maxRecord = pageSize + 32

// writer sends records. The first error sticks.
type writer struct {
	send  func(kind, []byte) error
	buf   []byte // a message, with room for its header
	bytes uint64 // that were sent
	err   error
}

func newWriter(send func(kind, []byte) error) *writer {
	return &writer{send: send, buf: make([]byte, headerSize, headerSize+maxBody)}
}

func (w *writer) record(tag byte, numbers ...uint64) {
	if len(w.buf)+maxRecord > cap(w.buf) {
		w.flush(kindRecords)
	}
	buf := append(w.buf, tag)
	for _, n := range numbers {
		buf = binary.AppendUvarint(buf, n)
	}
	w.buf = w.buf[:len(buf)]
}

func (w *writer) flush(k kind) {
	if w.err == nil {
		w.err = w.send(k, w.buf)
		w.bytes += uint64(len(w.buf))
	}
	w.buf = w.buf[:headerSize]
}

// data sends p[from:to].
func (w *writer) data(p []byte, from, to int) {
	for ; from < to; from += pageSize {
		piece := p[from:min(to, from+pageSize)]
		w.record(tagData, uint64(from), uint64(len(piece)))
		w.buf = append(w.buf, piece...)
	}
}

// lines sends the lines of p that have a bit in changed. Bit 0 stands for the line at offset at.
func (w *writer) lines(p []byte, at int, changed uint64) {
	for changed != 0 {
		first := bits.TrailingZeros64(changed)
		end := first + bits.TrailingZeros64(^(changed >> first))
		w.data(p, at+first*lineSize, min(at+end*lineSize, len(p)))
		changed = changed >> end << end
	}
}

// difference sends the records that turn old into p. p is at least as long as old.
func (w *writer) difference(old, p []byte) {
	for at := 0; at < len(old); at += pageSize {
		end := min(at+pageSize, len(old))
		w.lines(p, at, compareLines(old[at:end], p[at:end]))
	}
	w.data(p, len(old), len(p))
}

// section sends the changes of a section, and makes old a copy of it.
func (w *writer) section(index int, old, s *snapshot.Section) {
	named := old.Schema == s.Schema && old.Instance == s.Instance
	if named && bytes.Equal(old.Payload, s.Payload) {
		return
	}
	w.record(tagSection, uint64(index), uint64(len(s.Payload)))
	if !named {
		w.record(tagName, uint64(s.Version))
		for _, name := range []string{s.Name, s.Instance} {
			w.buf = append(binary.AppendUvarint(w.buf, uint64(len(name))), name...)
		}
	}
	w.difference(old.Payload[:min(len(old.Payload), len(s.Payload))], s.Payload)
	old.Schema, old.Instance, old.Payload = s.Schema, s.Instance, append(old.Payload[:0], s.Payload...)
}

var errRecord = fmt.Errorf("%w: a malformed record in a checkpoint", migrate.ErrProtocol)

// reader parses the body of a message. After an error it is empty, and returns zeros.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) fail(err error) {
	if r.err == nil && err != nil {
		r.rest, r.err = nil, err
	}
}

func (r *reader) number(limit int) int {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 || limit < 0 || v > uint64(limit) {
		r.fail(errRecord)
		return 0
	}
	r.rest = r.rest[n:]
	return int(v)
}

func (r *reader) bytes(limit int) (p []byte) {
	if n := r.number(limit); n > len(r.rest) {
		r.fail(errRecord)
	} else {
		p, r.rest = r.rest[:n], r.rest[n:]
	}
	return p
}
