package virtio

import (
	"errors"

	"ringo/memory"
)

// What a driver can do wrong with descriptors.
var (
	errOrder    = errors.New("a buffer to read follows one to write")
	errLong     = errors.New("a descriptor chain is longer than allowed, or a loop")
	errIndirect = errors.New("an indirect descriptor is not where it may be, or its table is no table")
	errIndex    = errors.New("an index is beyond its queue")
	errMany     = errors.New("more buffers are available than the queue has descriptors")
	errWraps    = errors.New("a buffer reaches beyond the last address")
	errShort    = errors.New("a buffer is too short for its request")
)

// Buffer is a piece of guest memory, as the driver describes it: it may be
// anywhere.
type Buffer struct {
	GPA memory.GPA
	Len uint64
}

// Chain is one request or packet: buffers that the driver has made available
// together. It belongs to the Model from Pop until Push or Keep.
type Chain struct {
	// Out is for the device to read, In for it to write.
	Out, In []Buffer
	// Head is the start of Out, as long as the Type says, copied once; shorter if
	// Out is.
	Head []byte
	// Request is the Model's; it stays when the Chain is used again.
	Request any
	// Progress is the Model's, for a chain that takes several turns. It begins at 0, and again
	// after a restore.
	Progress uint64

	queue *Queue
	room  uint64           // Len(In)
	head  [inlineHead]byte // behind Head, if that fits
	id    uint16           // head of the chain, or the driver's buffer ID
	slots uint16           // descriptors that it takes of a packed ring
	next  *Chain           // of the free ones

	listed, charged uint32 // bytes of heap: of Out and In, and of the Request's slices

	written uint32
	tail    uint8 // the status, if the chain ends with one
	tailed  bool
}

// Queue returns the chain's queue.
func (c *Chain) Queue() *Queue { return c.queue }

// Room returns the bytes that the device may write: Len(c.In).
func (c *Chain) Room() uint64 { return c.room }

// Len is the length of all buffers together.
func Len(list []Buffer) (n uint64) {
	for _, b := range list {
		n += b.Len
	}
	return n
}

// Bits of a descriptor's flags.
const (
	descNext     = 1
	descWrite    = 2
	descIndirect = 4
)

// descriptor is a copy of one: 16 bytes in both formats. link is the next one's
// number in a split ring, and the buffer ID in a packed one.
type descriptor struct {
	addr  uint64
	len   uint32
	flags uint16
	link  uint16
}

// buffer returns the buffer of a direct descriptor.
func (d descriptor) buffer() Buffer { return Buffer{memory.GPA(d.addr), uint64(d.len)} }

// add appends a direct descriptor's buffer.
func (c *Chain) add(b Buffer, flags uint16) error {
	switch {
	case flags&descIndirect != 0:
		return errIndirect
	case len(c.Out)+len(c.In) == c.queue.device.kind.Chain:
		return errLong
	case flags&descWrite != 0:
		c.In = append(c.In, b)
	case len(c.In) != 0:
		return errOrder
	default:
		c.Out = append(c.Out, b)
	}
	return nil
}

// span walks over a part of a list of buffers.
type span struct {
	list       []Buffer
	skip, left uint64
}

// next returns the next piece, which is within one buffer; n is 0 at the end of the part or of the
// buffers.
func (s *span) next() (a memory.GPA, n uint64) {
	for ; len(s.list) > 0 && s.left > 0; s.list = s.list[1:] {
		b := &s.list[0]
		if s.skip >= b.Len {
			s.skip -= b.Len
			continue
		}
		a, n = b.GPA+memory.GPA(s.skip), min(b.Len-s.skip, s.left)
		s.skip += n
		s.left -= n
		return a, n
	}
	return 0, 0
}

// access is the fast path for data within one frame; false if it does not. What may wait is done by
// others, without the lock.
func (q *Queue) access(p []byte, a memory.GPA, write bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if write {
		return q.far.TryWrite(p, a)
	}
	return q.far.TryRead(p, a)
}

// ReadAt fills p from Out, off bytes behind its start.
func (c *Chain) ReadAt(p []byte, off uint64) error { return c.read(p, off, false) }

// read copies guest memory; for a foreign thread only if it is present.
func (q *Queue) read(p []byte, a memory.GPA, foreign bool) error {
	m := q.device.host.Memory
	switch {
	case !foreign:
		return m.ReadAt(p, a)
	case m.TryRead(p, a):
		return nil
	}
	return ErrLater
}

func (c *Chain) read(p []byte, off uint64, foreign bool) error {
	s := span{c.Out, off, uint64(len(p))}
	for len(p) > 0 {
		a, n := s.next()
		if n == 0 {
			return errShort
		}
		if !c.queue.access(p[:n], a, false) {
			if err := c.queue.read(p[:n], a, foreign); err != nil {
				return err
			}
		}
		p = p[n:]
	}
	return nil
}

// WriteAt copies p into In, off bytes behind its start.
func (c *Chain) WriteAt(p []byte, off uint64) error {
	s := span{c.In, off, uint64(len(p))}
	for len(p) > 0 {
		a, n := s.next()
		if n == 0 {
			return errShort
		}
		if !c.queue.access(p[:n], a, true) {
			if err := c.queue.device.host.Memory.WriteAt(p[:n], a); err != nil {
				return err
			}
		}
		p = p[n:]
	}
	return nil
}

// WriteNow is WriteAt within the bounds of the turn, for which the caller is between Begin
// and End. The error is ErrLater if memory is not present and this turn may not fault it in,
// and memory.ErrNoFrames if the host has none for a reserved VM.
func (c *Chain) WriteNow(p []byte, off uint64) error {
	s := span{c.In, off, uint64(len(p))}
	for len(p) > 0 {
		a, n := s.next()
		if n == 0 {
			return errShort
		}
		if c.queue.access(p[:n], a, true) {
			p = p[n:]
			continue
		}
		if err := c.queue.writeNow(p[:n], a); err != nil {
			return err
		}
		p = p[n:]
	}
	return nil
}

// Fill writes n bytes to the start of In, head and then pieces, if they fit the first buffer and that is
// within one present frame; false if not.
func (c *Chain) Fill(head []byte, pieces [][]byte, n int) bool {
	if len(c.In) == 0 || c.In[0].Len < uint64(n) {
		return false
	}
	q := c.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.far.TryGather(head, pieces, n, c.In[0].GPA)
}

// writeNow writes page by page, so that the turn can end between two faults.
func (q *Queue) writeNow(p []byte, a memory.GPA) error {
	if a+memory.GPA(len(p)) < a {
		return errWraps
	}
	const page = uint64(memory.Page4K)
	m := q.device.host.Memory
	for len(p) > 0 {
		n := min(uint64(len(p)), page-uint64(a)%page)
		if !m.TryWrite(p[:n], a) {
			if q.foreign || q.spent() {
				q.Leave()
				return ErrLater
			}
			if err := m.WriteAt(p[:n], a); err != nil {
				return err
			}
		}
		p, a = p[n:], a+memory.GPA(n)
	}
	return nil
}

// Pin adds n bytes of the chain to pins, from off behind the start of Out, or of
// In if the device is to write them.
func (c *Chain) Pin(pins *memory.Pins, off, n uint64, write bool) error {
	list := c.Out
	if write {
		list = c.In
	}
	if off == 0 && len(list) != 0 && list[0].Len == n { // as most reads of a disk are
		return pins.Add(c.queue.device.host.Memory, list[0].GPA, n, write)
	}
	return c.pinSpan(pins, span{list, off, n}, write)
}

func (c *Chain) pinSpan(pins *memory.Pins, s span, write bool) error {
	for s.left > 0 {
		a, k := s.next()
		if k == 0 {
			return errShort
		}
		if err := pins.Add(c.queue.device.host.Memory, a, k, write); err != nil {
			return err
		}
	}
	return nil
}

// Fail reports a protocol violation by the driver in this chain: the device stops. The chain still has
// to be pushed.
func (c *Chain) Fail(err error) { c.queue.fail(err) }
