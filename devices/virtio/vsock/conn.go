package vsock

import (
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/devices"
	"ringo/devices/virtio"
)

// How a connection can end, beside io.EOF.
var (
	ErrRefused = errcode.Conflict.New("nobody listens on that port in the guest", "start the program in the guest; it must listen on AF_VSOCK")
	ErrReset   = errcode.Conflict.New("the connection was reset", "the guest's system has just started or ended; try again when it is up")
	ErrStalled = fmt.Errorf("%w: the guest has taken no data for %v", ErrReset, stallTime)
	ErrNoRoom  = errcode.TooMany.New("the guest has as many connections as it may", "end some")
)

// stallTime bounds a Write's wait for a running guest that does not read. Whoever writes cannot see
// meanwhile that its own client has gone.
const stallTime = 5 * time.Minute

// Addr is an address of a socket: the guest's CID, or HostCID, and a port.
type Addr struct {
	CID  uint64
	Port uint32
}

// Network is "vsock".
func (Addr) Network() string  { return "vsock" }
func (a Addr) String() string { return fmt.Sprintf("%d:%d", a.CID, a.Port) }

// Conn is a stream between the node and a program in the guest. It is a net.Conn.
// Its fields belong to the model's mutex.
type Conn struct {
	model  *model
	key    key
	change *sync.Cond // on that mutex

	open   bool  // both sides know of it
	gone   bool  // the guest knows it no more
	err    error // why, if it was not in good order
	closed bool  // by Close
	done   bool  // by CloseWrite
	noSend bool  // the guest reads no more
	end    bool  // the guest sends no more

	data      []byte // that was not read yet
	forwarded uint32 // bytes that were read
	told      uint32 // the same, as the guest knows it

	sent                     uint32
	peerAlloc, peerForwarded uint32

	readBy, writeBy deadline

	stall   devices.Timer // made when a Write first waits
	stalled bool          // stall is set
	writers int           // that wait for the guest
}

var _ net.Conn = (*Conn)(nil)

func (m *model) newConn(k key) *Conn {
	c := &Conn{model: m, key: k, change: sync.NewCond(&m.mu)}
	m.conns[k] = c
	return c
}

// remove ends a connection that the guest has left. mu is held.
func (m *model) remove(c *Conn, err error) {
	delete(m.conns, c.key)
	c.gone, c.err = true, err
	c.progress()
	c.change.Broadcast()
}

// Read returns what the guest has sent. Data that came before the end is read
// first.
func (c *Conn) Read(p []byte) (int, error) {
	m := c.model
	m.mu.Lock()
	for len(c.data) == 0 {
		err := c.readable()
		if err == nil && len(p) != 0 {
			c.change.Wait()
			continue
		}
		m.mu.Unlock()
		return 0, err
	}
	n := copy(p, c.data)
	c.data = append(c.data[:0], c.data[n:]...)
	c.forwarded += uint32(n)
	tell := !c.gone && c.forwarded-c.told >= window/2
	if tell {
		m.send(c, opCreditUpdate, 0)
	}
	m.mu.Unlock()
	if tell {
		m.flush()
	}
	return n, nil
}

// readable returns why nothing more can be read, or nil.
func (c *Conn) readable() error {
	switch {
	case c.closed:
		return net.ErrClosed
	case c.readBy.passed():
		return os.ErrDeadlineExceeded
	case c.err != nil:
		return c.err
	case c.end || c.gone:
		return io.EOF
	}
	return nil
}

// Write sends p, and waits while the guest has no room for it.
func (c *Conn) Write(p []byte) (n int, err error) {
	for n < len(p) {
		k, err := c.writeSome(p[n:])
		if err != nil {
			return n, err
		}
		n += k
	}
	return n, nil
}

// writeSome sends what fits into one of the guest's buffers. If none is there, it
// waits for a change.
func (c *Conn) writeSome(p []byte) (int, error) {
	m := c.model
	m.mu.Lock()
	defer m.mu.Unlock()
	for {
		if err := c.writable(); err != nil {
			return 0, err
		}
		if c.credit() != 0 {
			if n := c.transmit(p); n != 0 {
				return n, nil
			}
			m.starved = true
		}
		c.awaitGuest()
	}
}

// awaitGuest waits for a change, and for stallTime at most since data was last taken. The
// model's mu is held.
func (c *Conn) awaitGuest() {
	if c.stall == nil {
		c.stall = c.model.clock.NewTimer(c.giveUp)
	}
	if !c.stalled {
		c.stalled = true
		c.stall.Reset(stallTime)
	}
	c.writers++
	c.change.Wait()
	c.writers--
}

// progress ends the wait for the guest. The model's mu is held.
func (c *Conn) progress() {
	if c.stalled {
		c.stalled = false
		c.stall.Stop()
	}
}

// giveUp resets a connection on which a Write still waits.
func (c *Conn) giveUp() {
	m := c.model
	defer m.flush()
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.stalled && c.writers != 0 {
		m.send(c, opReset, 0)
		m.remove(c, ErrStalled)
	}
	c.stalled = false
}

// transmit copies data into one buffer, behind all answers. It gives how much. The model's mu is held.
func (c *Conn) transmit(p []byte) int {
	m := c.model
	q, ok := m.tryBegin()
	if !ok {
		return 0
	}
	defer q.End()
	m.answer(q, deliverAnswer)
	if len(m.answers) != 0 {
		return 0
	}
	chain := q.Pop()
	if chain == nil {
		return 0
	}
	room := virtio.Len(chain.In)
	if room <= headerSize {
		chain.Fail(errHeader)
		q.Push(chain, 0, false)
		return 0
	}
	n := min(uint64(len(p)), uint64(c.credit()), room-headerSize, packetMax)
	told := c.told
	h := m.header(c, opData)
	if !deliver(q, chain, &h, p[:n]) {
		c.told = told
		return 0
	}
	c.sent += uint32(n)
	c.progress()
	return int(n)
}

// credit returns the free bytes in the guest's receive buffer.
func (c *Conn) credit() uint32 {
	under := c.sent - c.peerForwarded
	if under >= c.peerAlloc {
		return 0
	}
	return c.peerAlloc - under
}

// writable returns why nothing more can be written, or nil.
func (c *Conn) writable() error {
	switch {
	case c.closed:
		return net.ErrClosed
	case c.writeBy.passed():
		return os.ErrDeadlineExceeded
	case c.err != nil:
		return c.err
	case c.noSend || c.gone || c.done:
		return io.ErrClosedPipe
	}
	return nil
}

// CloseWrite shuts down the direction to the guest. What it sends can still be read.
func (c *Conn) CloseWrite() error {
	m := c.model
	m.mu.Lock()
	if err := c.writable(); err != nil {
		m.mu.Unlock()
		return err
	}
	c.done = true
	m.send(c, opShutdown, flagNoSend)
	c.change.Broadcast()
	m.mu.Unlock()
	m.flush()
	return nil
}

// Close ends the connection. What was written still arrives.
func (c *Conn) Close() error {
	m := c.model
	m.mu.Lock()
	if c.closed {
		m.mu.Unlock()
		return net.ErrClosed
	}
	c.closed, c.data = true, nil
	if !c.gone {
		m.send(c, opShutdown, flagBoth) // the guest answers with a reset
	}
	c.readBy.set(c, time.Time{})
	c.writeBy.set(c, time.Time{})
	c.change.Broadcast()
	m.mu.Unlock()
	m.flush()
	return nil
}

// LocalAddr is the node's end, RemoteAddr the guest's.
func (c *Conn) LocalAddr() net.Addr  { return Addr{HostCID, c.key.host} }
func (c *Conn) RemoteAddr() net.Addr { return Addr{c.model.cid, c.key.guest} }
