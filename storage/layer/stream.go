package layer

import (
	"fmt"

	"ringo/storage/block"
)

const (
	// streamBuffer is the size of a Stream's writes.
	streamBuffer = 1 << 20
	// MaxBehind is how many bytes a Stream may have taken that its disk has not answered yet.
	MaxBehind = 2 * streamBuffer
)

// Stream writes bulk data to a disk at the disk's sequential rate. It merges adjacent writes, and lets its user produce
// the next data while the last is written. Only one write is in flight, so a thin disk allocates in the user's order.
//
// An error may be reported by a later call, and then by all that follow. One goroutine uses a Stream.
type Stream struct {
	disk    block.Disk
	filling *Buffer // nil while no data waits
	offset  uint64  // of filling
	flying  *Buffer // nil while no write is in flight
	request block.Request
	done    streamDone
	err     error
}

type streamDone chan struct{}

// Complete implements block.Completer.
func (c streamDone) Complete(*block.Request, bool) { c <- struct{}{} }

// NewStream returns a stream to a disk. Only Wait tells that all writes have succeeded.
func NewStream(d block.Disk) *Stream { return &Stream{disk: d, done: make(streamDone, 1)} }

// WriteAt has whole sectors written. It does not keep p.
func (s *Stream) WriteAt(p []byte, offset uint64) error {
	for len(p) > 0 && s.err == nil {
		if s.filling != nil && offset != s.offset+uint64(len(s.filling.Bytes)) {
			s.send()
		}
		if s.filling == nil {
			s.filling, s.offset = NewBuffer(streamBuffer), offset
			s.filling.Bytes = s.filling.Bytes[:0]
		}
		// A write ends at a multiple of its size, so that none fills an extent only in part.
		n := min(uint64(len(p)), streamBuffer-offset%streamBuffer)
		s.filling.Bytes = append(s.filling.Bytes, p[:n]...)
		p = p[n:]
		offset += n
		if offset%streamBuffer == 0 {
			s.send()
		}
	}
	return s.err
}

// Wait returns when the disk has answered all writes. They are not flushed. The stream can be used further.
func (s *Stream) Wait() error {
	if s.filling != nil {
		s.send()
	}
	s.awaitWrite()
	return s.err
}

// send starts the write of the data that waits, unless an earlier write has failed.
func (s *Stream) send() {
	s.awaitWrite()
	b := s.filling
	s.filling = nil
	if s.err != nil {
		b.Free()
		return
	}
	s.flying = b
	s.request = block.Request{Op: block.Write, Offset: s.offset, Length: uint64(len(b.Bytes)), Pieces: [][]byte{b.Bytes}, Done: s.done}
	s.disk.Submit(0, []*block.Request{&s.request})
}

func (s *Stream) awaitWrite() {
	if s.flying == nil {
		return
	}
	<-s.done
	s.flying.Free()
	s.flying = nil
	if r := &s.request; r.Err != nil {
		s.err = fmt.Errorf("write of %d bytes at %d: %w", r.Length, r.Offset, r.Err)
	}
}
