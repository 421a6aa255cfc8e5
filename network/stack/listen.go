package stack

import (
	"fmt"
	"net"
	"sync"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/adapters/gonet"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv6"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
	"gvisor.dev/gvisor/pkg/waiter"

	bulk "ringo/network/tcp"
)

// Listen takes TCP connections to a port, on all addresses that the node has now or
// gets later. The listener outlives a restart of netstack.
func (s *Stack) Listen(port uint16) (net.Listener, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errClosed
	}
	l := &listener{s: s, port: port, conns: make(chan net.Conn), done: make(chan struct{})}
	if err := l.serve(s.core); err != nil {
		return nil, err
	}
	s.listeners[l] = struct{}{}
	return l, nil
}

// listener gathers what the listeners of all lives of netstack accept.
type listener struct {
	s     *Stack
	port  uint16
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once

	// Of the last core, under the stack's lock:
	inner *gonet.TCPListener
	bulk  *bulk.Listener // nil if the link does not cut frames
}

// protocol is the one whose sockets serve all that the core speaks.
func (k *core) protocol() tcpip.NetworkProtocolNumber {
	if k.ipv6 {
		return ipv6.ProtocolNumber // and IPv4
	}
	return ipv4.ProtocolNumber
}

// backlog is how many connections may wait for Accept, and how many may be half open; further
// ones get SYN cookies.
const backlog = 512

// serve listens on a core. The stack's lock is held. It does without gonet's listener,
// which hides the endpoints that it accepts.
func (l *listener) serve(k *core) error {
	var queue waiter.Queue
	e, err := k.NewEndpoint(tcp.ProtocolNumber, k.protocol(), &queue)
	if err != nil {
		return fmt.Errorf("port %d: %s", l.port, err)
	}
	e.SocketOptions().SetReuseAddress(true) // otherwise an earlier listener's connections block the port, even in TIME-WAIT
	if err = e.Bind(tcpip.FullAddress{Port: l.port}); err == nil {
		err = e.Listen(backlog)
	}
	if err != nil {
		e.Close()
		return fmt.Errorf("port %d: %s", l.port, err)
	}
	l.inner = gonet.NewTCPListener(k.Stack, &queue, e)
	l.port = uint16(l.inner.Addr().(*net.TCPAddr).Port)
	go k.guard(func() { l.accept(k, e, &queue) })
	if k.link.SupportedGSO() == stack.HostGSOSupported {
		l.bulk = k.bulk.Listen(l.port)
		go l.acceptBulk(l.bulk)
	}
	return nil
}

func (l *listener) acceptBulk(from *bulk.Listener) {
	for {
		c, err := from.Accept()
		if err != nil {
			return
		}
		l.pass(c)
	}
}

func (l *listener) pass(c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.done:
		_ = c.Close()
	}
}

// accept passes on the connections of one core until its endpoint or the listener closes.
func (l *listener) accept(k *core, e tcpip.Endpoint, queue *waiter.Queue) {
	entry, ready := waiter.NewChannelEntry(waiter.ReadableEvents)
	queue.EventRegister(&entry)
	defer queue.EventUnregister(&entry)
	for {
		accepted, events, err := e.Accept(nil)
		if _, wait := err.(*tcpip.ErrWouldBlock); wait {
			select {
			case <-ready:
				continue
			case <-l.done:
				return
			}
		}
		if err != nil {
			return
		}
		l.pass(newConn(k, accepted, events, true))
	}
}

// Accept waits for a connection.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
}

// Close ends the listening; connections stay.
func (l *listener) Close() error {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	delete(l.s.listeners, l)
	l.shut()
	return nil
}

// shut ends Accept. The stack's lock is held.
func (l *listener) shut() {
	l.once.Do(func() {
		close(l.done)
		l.inner.Shutdown()
		_ = l.inner.Close()
		if l.bulk != nil {
			_ = l.bulk.Close()
		}
	})
}

// Addr has the port, and the address that stands for all.
func (l *listener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4zero, Port: int(l.port)} }
