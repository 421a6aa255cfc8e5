package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/layer"
)

const (
	pingInterval = 500 * time.Millisecond
	// Silence is how long a server may send nothing before its connection is dropped.
	Silence = 1500 * time.Millisecond
	// queueing is the delay of a ping, beyond the fastest one, at which the window is halved.
	queueing = 100 * time.Millisecond
)

// Client is a peer's LUN as a disk.
type Client struct {
	conn    net.Conn
	changed func()
	failed  chan struct{} // closed when err is set
	ended   chan struct{} // closed when all requests have completed after the connection's end
	// writeThrough gives all writes FUA, since the server would not tell if its LUN lost its cache.
	writeThrough bool

	mu      sync.Mutex // protects the fields below, and the fields of each call
	work    sync.Cond  // the sender may have something to do
	info    block.Info
	err     error // why the connection has ended
	waiting callQueue
	unused  callQueue
	parts   [maxParts]part // by tag
	free    []uint32       // tags
	flying  uint64         // bytes
	window  uint64
	pingDue bool
	pinged  time.Time // zero while no ping is in flight
	fastest time.Duration
}

// Open asks the server at the other end of conn for a route. changed is called when the connection
// ends or the disk grows, and must not block. After an error conn is closed.
func Open(ctx context.Context, conn net.Conn, h Hello, changed func()) (*Client, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	var w welcome
	err := writeGreeting(conn, h)
	if err == nil {
		err = readGreeting(conn, &w)
	}
	switch {
	case !stop():
		err = ctx.Err()
	case err == nil && w.Refused != "":
		err = errors.New(w.Refused)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	c := &Client{
		conn: conn, changed: changed, failed: make(chan struct{}), ended: make(chan struct{}), window: maxWindow / 4, fastest: Silence,
		info: block.Info{Size: w.Size, Sector: w.Sector, Physical: w.Sector, Queues: 1, Discard: w.Discard},
	}
	c.writeThrough = w.Cache == nil
	c.info.Cache = w.Cache != nil && *w.Cache
	c.work.L = &c.mu
	for tag := range uint32(maxParts) {
		c.free = append(c.free, tag)
	}
	go c.run()
	return c, nil
}

// run serves the connection. Requests fail only when neither direction touches their pieces any more.
func (c *Client) run() {
	var both sync.WaitGroup
	both.Go(func() { c.fail(c.send()) })
	both.Go(func() { c.fail(c.receive()) })
	c.ping()
	both.Wait()
	c.mu.Lock()
	var calls []*call
	for c.waiting.first != nil {
		calls = append(calls, c.waiting.pop())
	}
	for _, p := range c.parts {
		if p.call != nil {
			calls = append(calls, p.call)
		}
	}
	c.mu.Unlock()
	for _, k := range calls {
		if r, why := k.request, block.ErrNotSent; r != nil {
			k.request = nil
			if k.begun {
				why = block.ErrUnanswered
			}
			r.Finish(fmt.Errorf("%w: %w", why, c.Err()), false)
		}
	}
	close(c.ended)
}

// ping has the sender ping until the connection ends.
func (c *Client) ping() {
	tick := time.NewTicker(pingInterval)
	defer tick.Stop()
	for {
		c.mu.Lock()
		c.pingDue = c.pinged.IsZero()
		c.mu.Unlock()
		c.work.Signal()
		select {
		case <-tick.C:
		case <-c.failed:
			return
		}
	}
}

func (c *Client) fail(err error) {
	c.mu.Lock()
	first := c.err == nil
	if first {
		c.err = err
	}
	c.work.Broadcast()
	c.mu.Unlock()
	if first {
		close(c.failed)
		_ = c.conn.Close()
		c.changed()
	}
}

// Err says why the connection has ended; nil while it works.
func (c *Client) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Info implements block.Disk.
func (c *Client) Info() block.Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.info
}

// Submit implements block.Disk.
func (c *Client) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		c.mu.Lock()
		err := c.info.Check(r)
		if c.err != nil {
			err = fmt.Errorf("%w: %w", block.ErrNotSent, c.err)
		}
		if err == nil {
			k := c.unused.popOrNew()
			k.request, k.left = r, 1
			c.waiting.push(k)
		}
		c.mu.Unlock()
		if err != nil {
			r.Finish(err, false)
		}
	}
	c.work.Signal()
}

// Disconnect ends the connection.
func (c *Client) Disconnect() { c.fail(net.ErrClosed) }

// Abort implements block.Disk. The peer may still carry a request out, so only a change of the route can end it.
func (c *Client) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (c *Client) NextData(at uint64) (start, length uint64) { return block.AllData(c, at) }

// OnResize implements block.Disk. A new size is reported like any other change of the connection.
func (c *Client) OnResize(func()) {}

// Close is Disconnect, and waits until all requests have completed.
func (c *Client) Close() error {
	c.Disconnect()
	<-c.ended
	return nil
}

// next takes the next frame to send, if there is one and the window has room. The caller holds mu.
func (c *Client) next() (f frame, p part, ok bool) {
	if c.pingDue {
		c.pingDue, c.pinged = false, time.Now()
		return frame{op: ping}, p, true
	}
	k := c.waiting.first
	if k == nil || len(c.free) == 0 {
		return f, p, false
	}
	r := k.request
	fua := r.FUA || c.writeThrough && r.Op == block.Write
	f = frame{op: r.Op, fua: fua, unmap: r.Unmap, offset: r.Offset + k.sent, length: r.Length - k.sent}
	if r.Op <= block.Write {
		f.length = min(f.length, maxPart)
	}
	if c.flying+f.dataBytes() > c.window {
		return f, p, false
	}
	f.tag, c.free = c.free[len(c.free)-1], c.free[:len(c.free)-1]
	p = part{k, k.sent, f.dataBytes()}
	c.parts[f.tag], c.flying = p, c.flying+p.length
	k.sent, k.begun = k.sent+f.length, true
	if k.sent == r.Length {
		c.waiting.pop()
	} else {
		k.left++
	}
	return f, p, true
}

func (c *Client) send() error {
	w := newWriter(c.conn)
	var pieces [][]byte
	for {
		c.mu.Lock()
		f, p, ok := c.next()
		for ; !ok && c.err == nil && !w.pending(); f, p, ok = c.next() {
			c.work.Wait()
		}
		err := c.err
		pieces = pieces[:0]
		if ok && f.op == block.Write {
			pieces = layer.Slice(pieces, p.call.request.Pieces, p.from, p.length)
		}
		c.mu.Unlock()
		switch {
		case err != nil:
		case !ok:
			err = w.Flush()
		default:
			err = f.write(w.Writer)
			for _, data := range pieces {
				_, err = w.Write(data) // the writer keeps its first error
			}
		}
		if err != nil {
			return err
		}
	}
}

func (c *Client) receive() error {
	r := newReader(c.conn, Silence)
	var pieces [][]byte
	for {
		f, err := readFrame(r)
		if err != nil {
			return err
		}
		if f.op == ping {
			c.pong(f.offset)
			continue
		}
		c.mu.Lock()
		p := c.parts[f.tag%maxParts]
		c.mu.Unlock()
		if p.call == nil || f.tag >= maxParts || f.op != p.call.request.Op {
			return errProtocol
		}
		if f.op == block.Read && f.status == 0 {
			pieces = layer.Slice(pieces[:0], p.call.request.Pieces, p.from, p.length)
			if err := r.fill(pieces...); err != nil {
				return err
			}
		}
		c.complete(f.tag, statuses[f.status])
	}
}

func (c *Client) complete(tag uint32, err error) {
	c.mu.Lock()
	p := c.parts[tag]
	c.parts[tag], c.free, c.flying = part{}, append(c.free, tag), c.flying-p.length
	k := p.call
	k.left--
	if k.err == nil {
		k.err = err
	}
	r, err, done := k.request, k.err, k.left == 0
	if done {
		*k = call{}
		c.unused.push(k)
	}
	if c.waiting.first != nil { // for a tag, or for room in the window
		c.work.Signal()
	}
	c.mu.Unlock()
	if done {
		r.Finish(err, false)
	}
}

// pong adapts the window to the delay of a ping, and takes the disk's size.
func (c *Client) pong(size uint64) {
	c.mu.Lock()
	delay := time.Since(c.pinged)
	c.pinged, c.fastest = time.Time{}, min(c.fastest, delay)
	if delay > c.fastest+queueing {
		c.window = max(c.window/2, maxPart)
	} else {
		c.window = min(c.window+c.window/2, maxWindow)
	}
	grown := size > c.info.Size
	c.info.Size = size
	c.mu.Unlock()
	c.work.Signal()
	if grown {
		c.changed()
	}
}
