package vsock

import (
	"context"
	"fmt"
	"net"
)

// firstPort is the first of the node's ports that Dial uses.
const firstPort = 1 << 16

// Listener accepts connections from the guest.
type Listener struct {
	model *model
	port  uint32
	queue chan *Conn
	done  chan struct{}
}

var _ net.Listener = (*Listener)(nil)

// Listen takes connections that the guest makes to a port of the node.
func (v *Vsock) Listen(port uint32) (*Listener, error) {
	m := &v.model
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed || m.listeners[port] != nil || port >= firstPort {
		return nil, fmt.Errorf("listen on vsock port %d: it is in use, not below %d, or the device has ended", port, firstPort)
	}
	l := &Listener{model: m, port: port, queue: make(chan *Conn, backlog), done: make(chan struct{})}
	m.listeners[port] = l
	return l, nil
}

// accept answers a guest that wants to connect. mu is held.
func (m *model) accept(h *header) {
	l := m.listeners[h.to]
	if l == nil || len(m.conns) >= connections || len(l.queue) == cap(l.queue) {
		m.refuse(h)
		return
	}
	c := m.newConn(key{h.from, h.to})
	c.open, c.peerAlloc, c.peerForwarded = true, h.alloc, h.forwarded
	m.send(c, opResponse, 0)
	l.queue <- c // only this function fills it
}

// Accept waits for the next connection.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Addr is the node's address.
func (l *Listener) Addr() net.Addr { return Addr{HostCID, l.port} }

// Close ends the listening. Connections that were not accepted end too.
func (l *Listener) Close() error {
	l.model.mu.Lock()
	known := l.model.listeners[l.port] == l
	l.end()
	l.model.mu.Unlock()
	if !known {
		return net.ErrClosed
	}
	for {
		select {
		case c := <-l.queue:
			_ = c.Close()
		default:
			return nil
		}
	}
}

// end closes the listener. The caller holds the model's mu.
func (l *Listener) end() {
	if l.model.listeners[l.port] == l {
		delete(l.model.listeners, l.port)
		close(l.done)
	}
}

// Dial connects to a port on which a program in the guest listens.
func (v *Vsock) Dial(ctx context.Context, port uint32) (*Conn, error) {
	m := &v.model
	c, err := m.dial(port)
	if err != nil {
		return nil, fmt.Errorf("connect to vsock port %d: %w", port, err)
	}
	m.flush()
	stop := context.AfterFunc(ctx, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		c.change.Broadcast()
	})
	defer stop()
	m.mu.Lock()
	for !c.open && !c.gone && ctx.Err() == nil {
		c.change.Wait()
	}
	open, err := c.open && !c.gone, c.err
	m.mu.Unlock()
	if open {
		return c, nil
	}
	_ = c.Close()
	if err == nil {
		err = ctx.Err()
	}
	return nil, fmt.Errorf("connect to vsock port %d: %w", port, err)
}

// dial makes a connection from a port that is free.
func (m *model) dial(port uint32) (*Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed || len(m.conns) >= connections {
		return nil, ErrNoRoom
	}
	for {
		m.port++
		if m.port < firstPort {
			m.port = firstPort
		}
		if k := (key{port, m.port}); m.conns[k] == nil {
			c := m.newConn(k)
			m.send(c, opRequest, 0)
			return c, nil
		}
	}
}
