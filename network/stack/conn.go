package stack

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/adapters/gonet"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
	"gvisor.dev/gvisor/pkg/tcpip/transport/udp"
	"gvisor.dev/gvisor/pkg/waiter"

	"ringo/internal/reservedport"
	bulk "ringo/network/tcp"
)

// conn is a TCP connection. A panic of netstack under its methods is an error for who
// called: servers read on goroutines of their own, which nobody guards.
type conn struct {
	*gonet.TCPConn
	core     *core
	endpoint tcpip.Endpoint
	charge   *charge
	writers  atomic.Int32
	stuck    *time.Timer // runs while somebody writes

	reading sync.Mutex
	early   []byte // was read by relieve
}

// While its receive buffer is full, netstack drops acknowledgements of a peer that has
// used the window to the last byte. Who writes then, and reads only afterwards, would
// wait for ever. So a part of the buffer is read for him.
const (
	reliefAfter = 200 * time.Millisecond
	reliefSize  = 64 << 10
	maxEarly    = 4 * reliefSize
)

func newConn(k *core, e tcpip.Endpoint, queue *waiter.Queue, accepted bool) *conn {
	k.keepalive.enable(e)
	n := &conn{TCPConn: gonet.NewTCPConn(queue, e), core: k, endpoint: e, charge: k.accounts.open(e, accepted)}
	n.stuck = time.AfterFunc(time.Hour, n.relieve)
	n.stuck.Stop()
	return n
}

var errFailed = errors.New("connection lost: the TCP/IP stack has failed")

func (c *conn) Read(b []byte) (n int, err error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	if len(c.early) > 0 {
		n = copy(b, c.early)
		c.early = c.early[n:]
		return n, nil
	}
	err = errFailed
	c.core.guard(func() {
		n, err = c.TCPConn.Read(b)
		c.charge.update()
	})
	return n, err
}

func (c *conn) Write(b []byte) (n int, err error) {
	c.writers.Add(1)
	defer c.writers.Add(-1)
	c.stuck.Reset(reliefAfter)
	err = errFailed
	c.core.guard(func() {
		c.charge.update()
		n, err = c.TCPConn.Write(b)
	})
	return n, err
}

// relieve makes room in the receive buffer, unless somebody reads. An error comes again
// for the next reader.
func (c *conn) relieve() {
	if c.writers.Load() == 0 || !c.reading.TryLock() {
		return
	}
	defer c.reading.Unlock()
	if len(c.early) >= maxEarly {
		return
	}
	c.core.guard(func() {
		b := make([]byte, reliefSize)
		n, err := c.TCPConn.Read(b)
		c.early = append(c.early, b[:n]...)
		if err == nil {
			c.stuck.Reset(reliefAfter)
		}
	})
}

func (c *conn) Close() (err error) {
	err = errFailed
	c.core.guard(func() {
		c.core.keepalive.expire(c.endpoint)
		err = c.TCPConn.Close()
	})
	c.charge.close(c.core.guard)
	return err
}

// SetLinger works like net.TCPConn.SetLinger. With 0, Close drops unacknowledged data instead of continuing to send it.
func (c *conn) SetLinger(seconds int) error {
	c.endpoint.SocketOptions().SetLinger(tcpip.LingerOption{Enabled: seconds >= 0, Timeout: time.Duration(max(seconds, 0)) * time.Second})
	return nil
}

// dialTCP connects as gonet does, and keeps the endpoint.
func dialTCP(ctx context.Context, k *core, to netip.AddrPort, control bool) (net.Conn, error) {
	var queue waiter.Queue
	e, err := k.NewEndpoint(tcp.ProtocolNumber, protocolOf(to.Addr()), &queue)
	if err != nil {
		return nil, errors.New(err.String())
	}
	if control {
		markControl(e)
	}
	if reservedport.Requested(ctx) {
		if err := bindReserved(e); err != nil {
			e.Close()
			return nil, err
		}
	}
	entry, ready := waiter.NewChannelEntry(waiter.WritableEvents)
	queue.EventRegister(&entry)
	defer queue.EventUnregister(&entry)
	err = e.Connect(tcpip.FullAddress{Addr: withoutZone(to.Addr()), Port: to.Port()})
	if _, begun := err.(*tcpip.ErrConnectStarted); begun {
		select {
		case <-ctx.Done():
			e.Close()
			return nil, ctx.Err()
		case <-ready:
		}
		err = e.LastError()
	}
	if err != nil {
		e.Close()
		return nil, &net.OpError{Op: "connect", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: errors.New(err.String())}
	}
	return newConn(k, e, &queue, false), nil
}

// bindReserved binds an endpoint to one of the reserved ports that bulk connections do not use.
func bindReserved(e tcpip.Endpoint) error {
	const ports = reservedport.Last - bulk.LastReservedPort
	for i, first := 0, rand.N(ports); i < ports; i++ {
		if e.Bind(tcpip.FullAddress{Port: uint16(reservedport.Last - (first+i)%ports)}) == nil {
			return nil
		}
	}
	return errors.New("all reserved ports are in use")
}

// packetConn is a UDP socket, guarded the same way.
type packetConn struct {
	*gonet.UDPConn
	core *core
}

func (c *packetConn) ReadFrom(b []byte) (n int, from net.Addr, err error) {
	err = errFailed
	c.core.guard(func() { n, from, err = c.UDPConn.ReadFrom(b) })
	return n, from, err
}

func (c *packetConn) Read(b []byte) (n int, err error) {
	n, _, err = c.ReadFrom(b)
	return n, err
}

func (c *packetConn) WriteTo(b []byte, to net.Addr) (n int, err error) {
	err = errFailed
	c.core.guard(func() { n, err = c.UDPConn.WriteTo(b, to) })
	return n, err
}

func (c *packetConn) Write(b []byte) (n int, err error) { return c.WriteTo(b, nil) }

// networkControl is the DSCP CS6 (RFC 4594) in the header's byte. Switches that trust it send such packets first.
const networkControl = 48 << 2

// Control is a network for Dial: TCP that is marked as network control, for the cluster's log and leases.
const Control = "tcp-control"

func markControl(e tcpip.Endpoint) {
	_ = e.SetSockOptInt(tcpip.IPv4TOSOption, networkControl) // TCP and UDP endpoints take both
	_ = e.SetSockOptInt(tcpip.IPv6TrafficClassOption, networkControl)
}

// MarkControl marks an accepted connection as network control, as Dial does for Control. It has no effect on a Bulk
// connection.
func MarkControl(accepted net.Conn) {
	if c, ok := accepted.(*conn); ok {
		c.core.guard(func() { markControl(c.endpoint) })
	}
}

// ListenPacket opens a UDP port on all addresses; 0 is any port. It is for heartbeats, and marks what it
// sends as network control.
func (s *Stack) ListenPacket(port uint16) (net.PacketConn, error) {
	k := s.now()
	var queue waiter.Queue
	e, err := k.NewEndpoint(udp.ProtocolNumber, k.protocol(), &queue)
	if err != nil {
		return nil, failure("UDP", err)
	}
	if err := e.Bind(tcpip.FullAddress{Port: port}); err != nil {
		e.Close()
		return nil, &net.OpError{Op: "bind", Net: "udp", Addr: &net.UDPAddr{Port: int(port)}, Err: errors.New(err.String())}
	}
	markControl(e)
	return &packetConn{gonet.NewUDPConn(&queue, e), k}, nil
}

// Dial connects to HOST:PORT by tcp, udp, Control or Bulk. It fits http.Transport.DialContext.
func (s *Stack) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	protocol, _, _ := strings.Cut(network, "-")
	port, err := net.DefaultResolver.LookupPort(ctx, protocol, service)
	if err != nil {
		return nil, err
	}
	list, err := s.Lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	for _, a := range list {
		var c net.Conn
		if c, err = s.dial(ctx, network, netip.AddrPortFrom(a, uint16(port))); err == nil {
			return c, nil
		}
	}
	return nil, err
}

func (s *Stack) dial(ctx context.Context, network string, to netip.AddrPort) (net.Conn, error) {
	k := s.now()
	at := tcpip.FullAddress{Addr: withoutZone(to.Addr()), Port: to.Port()}
	protocol := protocolOf(to.Addr())
	if protocol != k.protocol() && !k.ipv6 {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(to), Err: net.UnknownNetworkError("the node has no IPv6 address on this network")}
	}
	switch network {
	case "tcp", "tcp4", "tcp6", Control:
		return dialTCP(ctx, k, to, network == Control)
	case Bulk:
		if k.link.SupportedGSO() != stack.HostGSOSupported {
			return dialTCP(ctx, k, to, false)
		}
		return k.dialBulk(ctx, to)
	case "udp", "udp4", "udp6":
		c, err := gonet.DialUDP(k.Stack, nil, &at, protocol)
		if err != nil {
			return nil, err
		}
		return &packetConn{c, k}, nil
	}
	return nil, net.UnknownNetworkError(network)
}
