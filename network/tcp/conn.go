package tcp

import (
	"io"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"time"
)

// state has less than RFC 9293's: the sender and the receiver know which FINs have passed.
type state uint8

const (
	connecting state = iota
	established
	timeWait
	ended // and no longer in the host's table
)

// Conn is a connection. It implements net.Conn.
type Conn struct {
	host *Host
	key  key

	// mu guards all that follows. It is not held while frames are sent, since the answer may arrive in
	// the same call.
	mu                 sync.Mutex
	readable, writable waiters
	writing            bool // a Write is under way
	state              state
	err                error // why it has ended; nil after both FINs
	closed             bool  // by the user
	corked             bool
	resetOnClose       bool
	closedFirst        bool // our FIN was queued before the peer's arrived

	snd    sender
	rcv    receiver
	stamps timestamps
	out    output
	timer  timer
	charge charge
}

func (h *Host) newConn(k key, accepted bool) *Conn {
	c := &Conn{host: h, key: k, charge: newCharge(&h.config, accepted)}
	c.readable.init(&c.mu)
	c.writable.init(&c.mu)
	c.snd.init()
	c.rcv.init()
	c.timer.init(h.now())
	return c
}

// do runs f with the lock, and sends what has become due.
func (c *Conn) do(f func(now time.Duration)) {
	c.mu.Lock()
	defer c.leave(nil)
	now := c.host.now()
	f(now)
	c.flush(now)
}

// leave is deferred to unlock. A panic ends the connection, and nothing else.
func (c *Conn) leave(err *error) {
	defer c.mu.Unlock()
	if c.host.config.Failed == nil {
		return
	}
	if reason := recover(); reason != nil {
		c.host.config.Failed(reason, debug.Stack())
		c.rcv.read = c.rcv.nxt
		c.end(errFailed)
		if err != nil {
			*err = errFailed
		}
	}
}

// Read implements net.Conn. What has arrived before a reset can still be read.
func (c *Conn) Read(p []byte) (n int, err error) {
	c.mu.Lock()
	defer c.leave(&err)
	if len(p) > 0 {
		err = c.awaitData()
	}
	if err != nil {
		return 0, err
	}
	n = c.rcv.take(p)
	c.updateWindow()
	return n, nil
}

// Borrow reads without copying. It returns a part of the receive buffer, which stays valid until the next call. Only
// one goroutine may call it, and none may call Read meanwhile.
func (c *Conn) Borrow() (p []byte, err error) {
	c.mu.Lock()
	defer c.leave(&err)
	r := &c.rcv
	r.read, r.lent = r.read+r.lent, 0
	c.updateWindow()
	if err = c.awaitData(); err != nil {
		return nil, err
	}
	p, _ = r.buffer.view(r.read, min(r.nxt, r.read+r.buffer.size/2))
	r.lent = int64(len(p))
	return p, nil
}

func (c *Conn) awaitData() error {
	for r := &c.rcv; ; c.readable.Wait() {
		switch {
		case c.closed:
			return c.failure("read", net.ErrClosed)
		case c.readable.late:
			return c.failure("read", os.ErrDeadlineExceeded)
		case r.read < r.nxt:
			return nil
		case r.fin:
			return io.EOF
		case c.err != nil:
			return c.failure("read", c.err)
		}
	}
}

func (c *Conn) updateWindow() {
	if r := &c.rcv; r.windowUpdateDue() {
		r.acks = max(r.acks, 1)
		c.flush(c.host.now())
	}
}

// Write implements net.Conn. It does not wait for more data before it sends (no Nagle algorithm).
func (c *Conn) Write(p []byte) (n int, err error) {
	return c.write(len(p), func(room []byte) { p = p[copy(room, p):] })
}

// Fill writes without copying. It calls fill for each part of the send buffer that the next n bytes take, in order.
// fill runs under the connection's lock, so it must neither wait nor use the connection.
func (c *Conn) Fill(n int, fill func(room []byte)) error {
	_, err := c.write(n, fill)
	return err
}

// write lets fill produce total bytes, and returns how many it has produced.
func (c *Conn) write(total int, fill func(room []byte)) (n int, err error) {
	c.mu.Lock()
	defer c.leave(&err)
	for c.writing {
		c.writable.Wait()
	}
	c.writing = true
	defer c.wrote()
	for s, held := &c.snd, c.corked; ; {
		switch {
		case c.closed:
			return n, c.failure("write", net.ErrClosed)
		case c.err != nil:
			return n, c.failure("write", c.err)
		case s.fin:
			return n, c.failure("write", errShutdown)
		case c.writable.late:
			return n, c.failure("write", os.ErrDeadlineExceeded)
		}
		rest := min(int64(total-n), fillBytes)
		if c.room() < rest {
			c.growSendBuffer()
		}
		part := min(rest, c.room())
		if part < rest && part < s.buffer.size/4 {
			if held { // the room comes only when that is sent
				held = false
				c.flush(c.host.now())
			} else {
				c.writable.Wait()
			}
			continue
		}
		s.buffer.fill(s.end, part, fill)
		s.end, n = s.end+part, n+int(part)
		if held = c.corked && s.end-s.nxt < corkedBytes; !held {
			c.flush(c.host.now())
		}
		if n == total {
			return n, nil
		}
	}
}

// fillBytes are the most that a write adds before it sends. They are still in the CPU's cache when the link copies
// them, and acknowledgements wait for the lock no longer than they take.
const fillBytes = 384 << 10

// corkedBytes are eleven TLS records, which nearly fill three frames. Those cost one call of the link,
// and mostly one interrupt and one acknowledgement at the peer.
const corkedBytes = 176 << 10

// Cork lets Write wait for more data before it sends, until it is called with false.
func (c *Conn) Cork(on bool) {
	c.do(func(time.Duration) { c.corked = on })
}

func (c *Conn) wrote() {
	c.writing = false
	c.writable.Broadcast()
}

// room is the free part of the send buffer. What is being sent stays, even if it is acknowledged.
func (c *Conn) room() int64 {
	from := c.snd.una
	if c.out.busy {
		from = c.out.from
	}
	return c.snd.buffer.size - (c.snd.end - from)
}

// CloseWrite sends a FIN after the data that was written.
func (c *Conn) CloseWrite() error {
	c.do(func(time.Duration) { c.shutdown() })
	return nil
}

func (c *Conn) shutdown() {
	if !c.snd.fin {
		c.snd.fin, c.closedFirst = true, !c.rcv.fin
		c.writable.Broadcast()
	}
}

// SetLinger works like net.TCPConn.SetLinger. With 0, Close drops unacknowledged data and resets the connection. It
// waits for a goroutine that is sending, so no data reaches the link after it has returned.
func (c *Conn) SetLinger(seconds int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resetOnClose = seconds == 0
	return nil
}

// Close implements net.Conn. Data that was not read makes it a reset (RFC 2525, section 2.17).
func (c *Conn) Close() error {
	c.do(func(now time.Duration) {
		if c.closed {
			return
		}
		c.closed = true
		c.readable.stop()
		c.writable.stop()
		if c.state == connecting || c.state == established && (c.resetOnClose || c.rcv.read+c.rcv.lent < c.rcv.nxt) {
			c.abort(net.ErrClosed)
		}
		c.shutdown()
		c.orphan(now)
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.resetOnClose && c.out.busy {
		c.writable.Wait()
	}
	return nil
}

// abort ends the connection, and tells the peer.
func (c *Conn) abort(why error) {
	c.out.reset = c.out.reset || c.state == established
	c.end(why)
}

func (c *Conn) end(why error) {
	if c.state == ended {
		return
	}
	if c.state != timeWait {
		c.err = why
	}
	c.state = ended
	c.host.remove(c)
	c.timer.stop()
	c.readable.Broadcast()
	c.writable.Broadcast()
	if c.closed {
		c.charge.set(0)
	}
}

func (c *Conn) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr {
	local, _ := c.key.ends()
	return net.TCPAddrFromAddrPort(local)
}

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr {
	_, remote := c.key.ends()
	return net.TCPAddrFromAddrPort(remote)
}
