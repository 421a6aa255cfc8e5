package rpc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"ringo/internal/inplace"
	"ringo/storage/burst"
	"ringo/storage/nfs/xdr"
)

const (
	receiveBuffer = 64 << 10
	// maxRecord is the size of the longest reply, including its record marks.
	maxRecord = 2 << 20
	maxAuth   = 400
)

// A Record reads a reply while it arrives. It is valid only during Handler.Answered.
type Record struct {
	in     *inplace.Reader
	bursts burst.Series
	left   int  // bytes of the current fragment
	last   bool // no fragment follows
	total  int
	mark   [4]byte
	head   [maxAuth + 12]byte
}

// Burst returns the burst in which to complete the requests that this reply answers.
func (r *Record) Burst() *burst.Burst { return r.bursts.Burst() }

// Take returns up to n bytes of the reply, which stay valid until the next call. At the record's end it returns none.
func (r *Record) Take(n int) ([]byte, error) {
	for r.left == 0 {
		if r.last {
			return nil, nil
		}
		if err := r.in.Fill(r.mark[:]); err != nil {
			return nil, err
		}
		mark := binary.BigEndian.Uint32(r.mark[:])
		r.left, r.last = int(mark&^lastFragment), mark&lastFragment != 0
		if r.left > maxRecord-r.total-len(r.mark) {
			return nil, fmt.Errorf("%w: it is too long, or is no RPC", xdr.ErrMalformed)
		}
		r.total += len(r.mark) + r.left
	}
	p, err := r.in.Take(min(n, r.left))
	r.left -= len(p)
	return p, err
}

// Decode returns a decoder for the next n bytes, or for fewer at the record's end. The decoder is valid until the next
// call. n is at most 400.
func (r *Record) Decode(n int) (xdr.Decoder, error) {
	p, err := r.Take(n)
	if len(p) == n || err != nil {
		return xdr.NewDecoder(p), err
	}
	head := append(r.head[:0], p...)
	for len(head) < n && len(p) > 0 && err == nil {
		p, err = r.Take(n - len(head))
		head = append(head, p...)
	}
	return xdr.NewDecoder(head), err
}

// skip reads to the record's end.
func (r *Record) skip() error {
	for r.left > 0 || !r.last {
		if _, err := r.Take(maxRecord); err != nil {
			return err
		}
	}
	return nil
}

// receive handles answers until the connection fails. It returns the call whose answer it was reading then.
func (c *Conn) receive() (interrupted *Call, err error) {
	r := &Record{in: inplace.NewReader(c.conn, receiveBuffer)}
	r.in.Idle = r.bursts.End
	defer r.bursts.End()
	for err == nil {
		r.last, r.total = false, 0
		if interrupted, err = c.answer(r); err == nil {
			err = r.skip()
		}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the server has closed the connection")
	}
	return interrupted, err
}

// answer passes one reply to its call's Handler. If that fails, it returns the call, which still needs its outcome.
func (c *Conn) answer(r *Record) (*Call, error) {
	const typeReply = 1
	d, err := r.Decode(20)
	if err != nil {
		return nil, err
	}
	xid, kind := d.Uint32(), d.Uint32()
	c.mu.Lock()
	call := c.pending[xid]
	c.mu.Unlock()
	if call == nil || kind != typeReply {
		return nil, fmt.Errorf("%w: it belongs to no request", xdr.ErrMalformed)
	}
	rejection, err := r.rejection(&d)
	if err != nil {
		return nil, err
	}
	// A hostile server may answer before it has the whole call.
	call.sending.Lock()
	handler := call.Handler
	call.sending.Unlock()
	if rejection == nil {
		err = handler.Answered(r) // the call stays pending meanwhile, so the watchdog bounds this
	}
	c.mu.Lock()
	delete(c.pending, xid)
	c.heard = c.tick
	c.mu.Unlock()
	if err != nil {
		return call, err
	}
	if rejection != nil {
		handler.Failed(rejection)
	}
	return nil, nil
}

// rejection reads the rest of a reply's header; d holds the three words after the message type. The first result says
// why the server has rejected the call, and is nil if the server has accepted it.
func (r *Record) rejection(d *xdr.Decoder) (rejection, err error) {
	const denied, authError, success, programUnavailable, programMismatch = 1, 1, 0, 1, 2
	if d.Uint32() == denied {
		if d.Uint32() == authError {
			return ErrAuth, nil
		}
		return ErrProgram, d.Err()
	}
	d.Uint32() // the verifier's flavor
	n := d.Count(maxAuth)
	if err := d.Err(); err != nil {
		return nil, err
	}
	if *d, err = r.Decode(n + xdr.Padding(n) + 4); err != nil {
		return nil, err
	}
	d.Fixed(n)
	switch status := d.Uint32(); status {
	case success:
		return nil, d.Err()
	case programUnavailable, programMismatch:
		return ErrProgram, nil
	default:
		return fmt.Errorf("the server rejects a request with the RPC status %d", status), nil
	}
}
