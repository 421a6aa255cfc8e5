package cable

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	chunk = 64 << 10
	// heldChunks bounds what one direction of a connection holds back.
	heldChunks = 256
)

// Cable carries connections to an address. While it is cut nothing arrives, and nobody is told. What
// was sent meanwhile arrives afterwards, even if its sender has given the connection up.
type Cable struct {
	to       string
	onData   func(bytes int)
	listener net.Listener
	delay    atomic.Int64 // a time.Duration

	mu     sync.Mutex // protects the fields below
	whole  sync.Cond
	cut    bool
	closed bool
	conns  map[net.Conn]struct{}
}

// New opens a port on loopback that leads to an address. onData is told of all data before it is
// passed on, and may be nil.
func New(to string, onData func(bytes int)) (*Cable, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	c := &Cable{to: to, onData: onData, listener: listener, conns: map[net.Conn]struct{}{}}
	c.whole.L = &c.mu
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go c.serve(near)
		}
	}()
	return c, nil
}

// Port is the cable's.
func (c *Cable) Port() int { return c.listener.Addr().(*net.TCPAddr).Port }

// SetCut cuts the cable, or makes it whole again.
func (c *Cable) SetCut(cut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = cut
	c.whole.Broadcast()
}

// SetDelay sets how long data takes in each direction.
func (c *Cable) SetDelay(d time.Duration) { c.delay.Store(int64(d)) }

// Reset ends all connections, and drops what they hold back.
func (c *Cable) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for conn := range c.conns {
		_ = conn.Close()
	}
}

// Close ends the cable and its connections.
func (c *Cable) Close() {
	_ = c.listener.Close()
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.Reset()
	c.SetCut(false)
}

// track lists a connection until the result is called, which closes it.
func (c *Cable) track(conn net.Conn) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conns[conn] = struct{}{}
	if c.closed {
		_ = conn.Close()
	}
	return func() {
		_ = conn.Close()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.conns, conn)
	}
}

func (c *Cable) isCut() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut
}

func (c *Cable) awaitWhole() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.cut {
		c.whole.Wait()
	}
}

// serve connects a client. One that comes while the cable is cut never gets an answer.
func (c *Cable) serve(near net.Conn) {
	defer c.track(near)()
	if c.isCut() {
		c.awaitWhole()
		return
	}
	far, err := net.Dial("tcp4", c.to)
	if err != nil {
		return
	}
	defer c.track(far)()
	var both sync.WaitGroup
	both.Go(func() { c.carry(near, far) })
	c.carry(far, near)
	both.Wait()
}

// carry passes on all that one side has sent, and then the end of its stream.
func (c *Cable) carry(from, to net.Conn) {
	type delayed struct {
		data []byte
		due  time.Time
	}
	held := make(chan delayed, heldChunks)
	go func() {
		defer close(held)
		for buffer := make([]byte, chunk); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			if c.onData != nil {
				c.onData(n)
			}
			held <- delayed{append([]byte(nil), buffer[:n]...), time.Now().Add(time.Duration(c.delay.Load()))}
		}
	}()
	for next := range held {
		time.Sleep(time.Until(next.due))
		c.awaitWhole()
		_, _ = to.Write(next.data) // the other direction notices the end
	}
	c.awaitWhole()
	_ = to.(*net.TCPConn).CloseWrite()
}
