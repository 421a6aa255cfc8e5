package wire

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/locked"
	"ringo/internal/panics"
)

// The header of a message.
const (
	magic      = "\xfeSMB"
	headerSize = 64

	atStatus, atCommand, atCredits, atFlags, atNext, atID, atTree, atSession, atSignature = 8, 12, 14, 16, 20, 24, 36, 40, 48

	flagResponse, flagAsync, flagSigned = 1, 2, 8
)

const (
	// creditSize is the payload that one credit pays for.
	creditSize = 64 << 10
	// Chunk is the most that one request reads or writes.
	Chunk      = 4 * creditSize
	maxMessage = Chunk + 4096
	// window is how many credits may be in flight. It bounds the memory of a connection.
	window = 128
)

// Errors of a connection.
var (
	// ErrLost says that the connection has ended. The request may have taken effect.
	ErrLost = errors.New("the connection to the SMB server is lost")
	// ErrSMB1 says that the server has no dialect of SMB 2 or 3.
	ErrSMB1 = errors.New("the server speaks only SMB 1")
)

// Conn is a connection. After Negotiate, Logon and Connect, any goroutine may use it.
type Conn struct {
	conn   net.Conn
	answer time.Duration
	random io.Reader
	life   context.Context
	end    context.CancelCauseFunc
	queue  chan []byte
	keys   atomic.Pointer[keys] // nil before the logon, and for a guest

	terms
	transcript []byte // the hash of the messages up to the logon
	session    u64
	tree       u32
	encrypted  bool

	mu       sync.Mutex // guards what follows
	next     u64        // message ID
	credits  int
	inFlight int // credits
	calls    map[u64]*call
	changed  chan struct{} // closed and replaced when credits arrive
}

// call is a request in flight.
type call struct {
	id      u64
	charge  int
	command u16
	timer   *time.Timer
	reply   chan message
	request []byte // as sent, unless it was encrypted
}

// message is a reply with its header.
type message []byte

func (m message) status() Status { return Status(le.Uint32(m[atStatus:])) }
func (m message) body() []byte   { return m[headerSize:] }

// NewConn takes over a connection. It ends the connection when a request has had no reply for the time answer.
func NewConn(conn net.Conn, answer time.Duration, random io.Reader) *Conn {
	c := &Conn{conn: conn, answer: answer, random: random, queue: make(chan []byte, window), credits: 1, calls: map[u64]*call{}, changed: make(chan struct{})}
	c.life, c.end = context.WithCancelCause(context.Background())
	panics.Go(func() { c.Fail(panics.Catch(c.receive)) })
	panics.Go(func() { c.Fail(panics.Catch(c.transmit)) })
	return c
}

// Err returns why the connection has ended, or nil.
func (c *Conn) Err() error { return context.Cause(c.life) }

// Fail ends the connection. The server then closes its files.
func (c *Conn) Fail(cause error) {
	if errors.Is(cause, ErrMalformed) || errors.Is(cause, ErrSMB1) || errors.Is(cause, ErrSignature) {
		c.end(fmt.Errorf("%w: %w", ErrLost, cause))
	} else {
		c.end(fmt.Errorf("%w: %v", ErrLost, cause)) // neither io.EOF nor a status may pass for an answer
	}
	_ = c.conn.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, q := range c.calls {
		q.timer.Stop()
	}
}

// reserve starts a call. It waits for at least one credit, and takes as many as the payload needs and the server has
// granted.
func (c *Conn) reserve(ctx context.Context, command u16, payload int) (*call, error) {
	for ctx.Err() == nil && c.Err() == nil {
		q, changed, idle := c.tryReserve(command, payload)
		if q != nil {
			return q, nil
		}
		if idle {
			c.Fail(fmt.Errorf("%w: it grants no credit", ErrMalformed))
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-c.life.Done():
		}
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return nil, c.Err()
}

// tryReserve starts a call if there is a credit. Otherwise it returns what signals new credits, and whether no request is
// in flight.
func (c *Conn) tryReserve(command u16, payload int) (q *call, changed <-chan struct{}, idle bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	charge := min(max(1, (payload+creditSize-1)/creditSize), c.credits, window-c.inFlight)
	if charge <= 0 {
		return nil, c.changed, c.inFlight == 0
	}
	q = &call{id: c.next, charge: charge, command: command, reply: make(chan message, 1)}
	q.timer = time.AfterFunc(c.answer, func() { c.Fail(fmt.Errorf("no answer within %v", c.answer)) })
	c.calls[q.id] = q
	c.next, c.credits, c.inFlight = c.next+u64(charge), c.credits-charge, c.inFlight+charge
	return q, nil, false
}

// send queues the request of a call. It copies the data.
func (c *Conn) send(q *call, body, data []byte) {
	charge := u16(q.charge)
	if !c.large {
		charge = 0
	}
	wanted := locked.Get(&c.mu, func() int { return max(1, min(window-c.credits, q.charge+32)) })
	frame := make([]byte, 4, 4+headerSize+len(body)+len(data))
	frame = append(frame, Pack([]byte(magic), u16(headerSize), charge, u32(0), q.command, u16(wanted), u64(0), q.id, u32(0), c.tree, c.session, u64(0), u64(0))...)
	frame = append(append(frame, body...), data...)
	switch k := c.keys.Load(); {
	case k == nil:
		q.request = frame[4:]
	case c.encrypted:
		frame = k.encrypt(make([]byte, 4), frame[4:])
	default:
		k.sign(frame[4:])
	}
	binary.BigEndian.PutUint32(frame, u32(len(frame)-4))
	select {
	case c.queue <- frame:
	default: // the server has answered requests that it cannot have read
		c.Fail(ErrMalformed)
	}
}

func (c *Conn) transmit() error {
	for {
		select {
		case frame := <-c.queue:
			if _, err := c.conn.Write(frame); err != nil {
				return err
			}
		case <-c.life.Done():
			return c.Err()
		}
	}
}

// await waits for the reply to a call, whose body must have at least size bytes. If the error is a Status, the reply is
// returned too.
func (c *Conn) await(ctx context.Context, q *call, size int) (m message, err error) {
	select {
	case m = <-q.reply:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-c.life.Done():
		select {
		case m = <-q.reply:
		default:
			return nil, c.Err()
		}
	}
	switch s := m.status(); {
	case s.Unwrap() == errSessionLost:
		c.Fail(s)
		return nil, c.Err()
	case (s == 0 || s == moreProcessing || s == bufferOverflow) && len(m.body()) < size:
		return nil, ErrMalformed
	case s != 0:
		return m, s
	}
	return m, nil
}

// exchange sends a request that needs one credit, and awaits its reply.
func (c *Conn) exchange(ctx context.Context, command u16, size int, fields ...any) (message, error) {
	q, err := c.reserve(ctx, command, 0)
	if err != nil {
		return nil, err
	}
	c.send(q, Pack(fields...), nil)
	return c.await(ctx, q, size)
}

func (c *Conn) receive() error {
	for {
		var head [4]byte
		if _, err := io.ReadFull(c.conn, head[:]); err != nil {
			return err
		}
		size := binary.BigEndian.Uint32(head[:])
		if size > maxMessage {
			return fmt.Errorf("%w: it announces %d bytes", ErrMalformed, size)
		}
		m := make([]byte, size, size+tagSize)
		if _, err := io.ReadFull(c.conn, m); err != nil {
			return err
		}
		if err := c.deliver(m); err != nil {
			return err
		}
	}
}

// deliver authenticates a reply, and hands it to its call.
func (c *Conn) deliver(m message) (err error) {
	k, sealed := c.keys.Load(), bytes.HasPrefix(m, []byte(transformMagic))
	if sealed {
		if m, err = k.decrypt(m); err != nil {
			return err
		}
	}
	switch {
	case bytes.HasPrefix(m, []byte("\xffSMB")):
		return ErrSMB1
	case len(m) < headerSize || string(m[:4]) != magic || m[atFlags]&flagResponse == 0 || le.Uint32(m[atNext:]) != 0:
		return ErrMalformed
	}
	interim := m.status() == pending && m[atFlags]&flagAsync != 0 // an interim reply is never signed
	if k != nil && !sealed && !interim && !k.verify(m) {
		if m.status().Unwrap() == errSessionLost { // the server no longer has the key
			return m.status()
		}
		return ErrSignature
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.calls[le.Uint64(m[atID:])]
	if q == nil || q.command != le.Uint16(m[atCommand:]) {
		return ErrMalformed
	}
	c.credits = min(c.credits+int(le.Uint16(m[atCredits:])), 1<<16)
	if !interim {
		delete(c.calls, q.id)
		q.timer.Stop()
		c.inFlight -= q.charge
		q.reply <- m
	}
	close(c.changed)
	c.changed = make(chan struct{})
	return nil
}
