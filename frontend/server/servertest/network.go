package servertest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Each direction of a connection buffers up to window segments, as TCP would.
const (
	segmentSize = 4 << 10
	window      = 32
)

// Network is an in-memory replacement for TCP that works under testing/synctest. Its
// connections have deadlines and bounded buffers. The zero value is ready to use.
type Network struct {
	// Rate limits each direction of each connection, in bytes per second; 0: no limit.
	Rate atomic.Int64

	mu        sync.Mutex
	listeners map[string]*listener
	dials     int
}

// Alias gives the listener at an address a second one, as on another network.
func (n *Network) Alias(address string, alias netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l, at := n.listeners[address], net.TCPAddrFromAddrPort(netip.AddrPortFrom(alias, 443))
	n.listeners[at.String()] = &listener{address: at, conns: l.conns, closed: l.closed}
}

// Listen opens port 443 of a new address.
func (n *Network) Listen() net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners == nil {
		n.listeners = map[string]*listener{}
	}
	l := &listener{address: loopback(len(n.listeners)+2, 443), conns: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners[l.address.String()] = l
	return l
}

// relisten opens the address of a listener that was closed.
func (n *Network) relisten(address string) net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &listener{address: n.listeners[address].address, conns: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners[address] = l
	return l
}

func loopback(host, port int) net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, byte(host)}), uint16(port)))
}

// Dial connects to a listener. The connection is a *Conn.
func (n *Network) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[address]
	n.dials++
	from := loopback(1, 1024+n.dials)
	n.mu.Unlock()
	if l == nil {
		return nil, fmt.Errorf("dial %s: no such listener", address)
	}
	clientEnd, clientRelay := net.Pipe()
	serverEnd, serverRelay := net.Pipe()
	client := &Conn{Conn: clientEnd, local: from, remote: l.address, closed: make(chan struct{})}
	server := &Conn{Conn: serverEnd, local: l.address, remote: from, closed: make(chan struct{})}
	client.peer, server.peer = server, client
	select {
	case l.conns <- server:
	case <-l.closed:
		return nil, fmt.Errorf("dial %s: connection refused", address)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	go n.relay(serverRelay, clientRelay, server.closed)
	go n.relay(clientRelay, serverRelay, client.closed)
	return client, nil
}

// relay carries one direction of a connection. It delivers what is buffered before it
// passes on the end of the stream.
func (n *Network) relay(to, from net.Conn, receiverClosed <-chan struct{}) {
	queue := make(chan []byte, window)
	go func() {
		defer close(queue)
		buf := make([]byte, segmentSize)
		for {
			size, err := from.Read(buf)
			if err != nil {
				return
			}
			queue <- append([]byte(nil), buf[:size]...)
		}
	}()
	defer to.Close()
	for segment := range queue {
		if rate := n.Rate.Load(); rate > 0 {
			select {
			case <-time.After(time.Duration(len(segment)) * time.Second / time.Duration(rate)):
			case <-receiverClosed:
			}
		}
		_, _ = to.Write(segment) // data for a closed receiver is dropped
	}
}

// Conn is one end of a connection of a Network.
type Conn struct {
	net.Conn
	local, remote net.Addr
	peer          *Conn
	closed        chan struct{}
	once          sync.Once
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.remote }

// Close implements net.Conn.
func (c *Conn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// PeerClosed is closed when the other end closes the connection, even if this end does
// not read.
func (c *Conn) PeerClosed() <-chan struct{} { return c.peer.closed }

type listener struct {
	address net.Addr
	conns   chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return l.address }
