package nfs4

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"

	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/nfs/xdr"
)

const maxSlots = 64

// A Session is one NFS client with its only session. It implements proto.Client. Any goroutine may use it.
type Session struct {
	Conn  *rpc.Conn
	minor uint32
	channel
	client    uint64
	server    ServerID
	opens     atomic.Uint64 // counts the OPENs, so that each gets a new open owner
	reclaimed atomic.Bool

	mu          sync.Mutex
	busy        uint64 // a bit for each slot
	target      int    // how many slots the server wants used
	sequences   [maxSlots]uint32
	first, last *Compound // the requests that wait for a slot
}

// channel is what CREATE_SESSION has granted.
type channel struct {
	id         [16]byte
	maxMessage int
	maxOps     int
	slots      int
}

// Minor is the minor version of the protocol.
func (s *Session) Minor() uint32 { return s.minor }

// Server identifies the server that has this client.
func (s *Session) Server() ServerID { return s.server }

// MaxOps is how many operations a request may have after Begin.
func (s *Session) MaxOps() int { return s.maxOps - 1 }

// Begin starts a request in c with SEQUENCE. It always names the session's last slot as the highest in use, so that the
// server retires no slot.
func (s *Session) Begin(c *Compound) {
	const dontCache = 0
	c.reset(s.minor)
	c.session, c.call.Handler = s, (*sequenced)(c)
	args := c.op(opSequence)
	args.Fixed(s.id[:])
	args.Uint32(0, 0, uint32(s.slots-1), dontCache)
}

// Submit sends a request when a slot is free.
func (s *Session) Submit(c *Compound) {
	s.mu.Lock()
	taken := s.first == nil && s.take(c)
	switch {
	case taken:
	case s.first == nil:
		s.first, s.last, c.next = c, c, nil
	case c.Urgent:
		s.first, c.next = c, s.first
	default:
		s.last.next, s.last, c.next = c, c, nil
	}
	s.mu.Unlock()
	if taken {
		s.Conn.Send(&c.call)
	}
}

// take gives a request the lowest free slot, and reports whether there was one. The caller holds mu.
func (s *Session) take(c *Compound) bool {
	if c.slot = bits.TrailingZeros64(^s.busy); c.slot >= s.target {
		return false
	}
	s.busy |= 1 << c.slot
	binary.BigEndian.PutUint64(c.call.Args[atSequence:], uint64(s.sequences[c.slot]+1)<<32|uint64(c.slot))
	return true
}

// release frees a slot, and sends requests that have waited for one. taken says that the server has accepted the
// SEQUENCE; target is then the number of slots that it wants used.
func (s *Session) release(slot int, taken bool, target int) {
	s.mu.Lock()
	s.busy &^= 1 << slot
	if taken {
		s.sequences[slot]++
		s.target = min(target, s.slots)
	}
	for s.first != nil && s.take(s.first) {
		c := s.first
		s.first = c.next
		s.mu.Unlock()
		s.Conn.Send(&c.call)
		s.mu.Lock()
	}
	s.mu.Unlock()
}

// abandon frees a slot of a connection that has ended, and fails all requests that wait.
func (s *Session) abandon(slot int) {
	s.mu.Lock()
	c := s.first
	s.first, s.busy = nil, s.busy&^(1<<slot)
	s.mu.Unlock()
	for c != nil {
		waiting := c
		c = c.next
		waiting.Handler.Failed(fmt.Errorf("%w: %w", rpc.ErrNotSent, s.Conn.Err()))
	}
}

// sequenced wraps a Compound as an rpc.Handler. It consumes the result of SEQUENCE, and passes the rest to the
// Compound's own Handler.
type sequenced Compound

// released is the value of Compound.slot once the slot is free again.
const released = -1

func (c *sequenced) Answered(r *rpc.Record) error {
	d, err := r.Decode(12 + 44)
	if err != nil {
		return err
	}
	s, status := c.session, proto.Status(d.Uint32())
	d.Require(d.Uint32() == 0) // the tag
	taken, target := d.Uint32() > 0 && d.Uint64() == opSequence<<32, 0
	if taken {
		// The server repeats the IDs of session, sequence and slot.
		d.Require(string(d.Fixed(24)) == string(c.call.Args[atSequence-16:][:24]))
		target = int(min(d.Uint32(), d.Uint32(), maxSlots-1)) + 1
	}
	d.Require(taken || status != 0)
	if d.Err() != nil {
		return d.Err()
	}
	if !taken && !status.Later() && !status.SessionLost() {
		return fmt.Errorf("the session is out of step: %w", status)
	}
	s.release(c.slot, taken, target)
	c.slot = released
	if status != 0 {
		c.Handler.Failed(status)
		return nil
	}
	return c.Handler.Answered(r)
}

func (c *sequenced) Failed(err error) {
	s := c.session
	s.Conn.Fail(err) // after a rejection the slot's sequence is unknown
	if c.slot == released {
		s.abandon(maxSlots)
	} else {
		s.abandon(c.slot)
	}
	c.Handler.Failed(err)
}

// begin returns a new urgent request. It starts with PUTFH, unless file is empty.
func (s *Session) begin(file proto.Handle) *Compound {
	c := &Compound{Urgent: true}
	s.Begin(c)
	if file != "" {
		c.PutFH(file)
	}
	return c
}

// do sends a request, and waits for its results. It reads them into buffer, which may be nil; see rpc.NewReply.
func (s *Session) do(ctx context.Context, c *Compound, buffer []byte) (*xdr.Decoder, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	reply := rpc.NewReply(buffer)
	c.Handler = reply
	s.Submit(c)
	return reply.Wait(ctx)
}

// Do sends a request that Begin has started, waits for the reply, and discards the results.
func (s *Session) Do(ctx context.Context, c *Compound) error {
	_, err := s.do(ctx, c, nil)
	return err
}
