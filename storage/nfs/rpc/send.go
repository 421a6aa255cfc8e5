package rpc

import (
	"net"

	"ringo/internal/cork"
	"ringo/storage/nfs/xdr"
)

const (
	sendBuffer = 64 << 10
	// directBytes is the length from which a piece is written directly instead of being copied to the buffer.
	directBytes  = 16 << 10
	lastFragment = 1 << 31
	// CallHeader is the size of a call without its arguments.
	CallHeader = 24 + len(credentials)
)

// credentials are AUTH_SYS for user and group 0 on the machine "ringo", and an empty verifier. They are the
// same on all nodes, since a server lets only the same principal replace a client.
const credentials = "\x00\x00\x00\x01\x00\x00\x00\x1c" + "\x00\x00\x00\x00" + "\x00\x00\x00\x05ringo\x00\x00\x00" +
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00"

// sender gathers calls into few writes.
type sender struct {
	conn   net.Conn
	cork   cork.Conn // nil if conn cannot be corked
	corked bool
	buffer xdr.Encoder
	err    error // of the first write that failed
}

// send transmits calls until the connection fails.
func (c *Conn) send() error {
	s := &sender{conn: c.conn, buffer: make([]byte, 0, sendBuffer)}
	s.cork, _ = c.conn.(cork.Conn)
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.err == nil && s.err == nil {
		switch {
		case c.next < len(c.queue):
			call, xid := c.dequeue()
			c.mu.Unlock()
			s.put(call, xid)
			call.sending.Unlock()
			c.mu.Lock()
		case len(s.buffer) > 0 || s.corked:
			c.mu.Unlock()
			s.flush()
			s.setCork(false)
			c.mu.Lock()
		default:
			c.work.Wait()
		}
	}
	return s.err
}

// dequeue makes the next call pending, and locks it for sending. The caller holds mu.
func (c *Conn) dequeue() (*Call, uint32) {
	call := c.queue[c.next]
	c.queue[c.next] = nil
	c.next++
	if 2*c.next >= len(c.queue) {
		c.queue, c.next = c.queue[:copy(c.queue, c.queue[c.next:])], 0
	}
	c.xid++
	c.pending[c.xid], call.sent = call, c.tick
	call.sending.Lock()
	return call, c.xid
}

func (s *sender) put(call *Call, xid uint32) {
	const typeCall, rpcVersion = 0, 2
	n := 0
	for _, p := range call.Data {
		n += len(p)
	}
	var zeroes [3]byte
	padding := zeroes[:xdr.Padding(n)]
	s.reserve(4 + CallHeader)
	s.buffer.Uint32(lastFragment|uint32(CallHeader+len(call.Args)+n+len(padding)), xid, typeCall, rpcVersion, call.Program, call.Version, call.Number)
	s.buffer = append(s.buffer, credentials...)
	s.add(call.Args)
	for _, p := range call.Data {
		s.add(p)
	}
	s.add(padding)
}

func (s *sender) add(p []byte) {
	if len(p) < directBytes {
		s.reserve(len(p))
		s.buffer = append(s.buffer, p...)
		return
	}
	s.setCork(true)
	s.flush()
	s.write(p)
}

func (s *sender) setCork(on bool) {
	if s.cork != nil && s.corked != on {
		s.corked = on
		s.cork.Cork(on)
	}
}

// reserve makes room for n bytes in the buffer.
func (s *sender) reserve(n int) {
	if cap(s.buffer)-len(s.buffer) < n {
		s.flush()
	}
}

func (s *sender) flush() {
	s.write(s.buffer)
	s.buffer = s.buffer[:0]
}

func (s *sender) write(p []byte) {
	if s.err == nil && len(p) > 0 {
		_, s.err = s.conn.Write(p)
	}
}
