package memnet

import (
	"net"
	"sync"
)

// Packets carries packets in memory between addresses. The zero value has none.
type Packets struct {
	mu      sync.Mutex
	sockets map[string]*Socket
	cut     map[string]bool
}

// Socket is at an address of Packets.
type Socket struct {
	on   *Packets
	at   net.Addr
	got  chan packet
	gone chan struct{}
	once sync.Once
}

type packet struct {
	data []byte
	from net.Addr
}

// Listen binds a socket to an address, replacing the earlier socket.
func (p *Packets) Listen(at *net.UDPAddr) *Socket {
	s := &Socket{on: p, at: at, got: make(chan packet, 64), gone: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sockets == nil {
		p.sockets, p.cut = map[string]*Socket{}, map[string]bool{}
	}
	p.sockets[at.String()] = s
	return s
}

// Cut drops all packets to and from an address, or stops doing so.
func (p *Packets) Cut(address string, cut bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut[address] = cut
}

// ReadFrom waits for a packet.
func (s *Socket) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case p := <-s.got:
		return copy(b, p.data), p.from, nil
	case <-s.gone:
		return 0, nil, net.ErrClosed
	}
}

// WriteTo sends a packet, which is dropped if the receiver's queue is full.
func (s *Socket) WriteTo(b []byte, to net.Addr) (int, error) {
	s.on.mu.Lock()
	defer s.on.mu.Unlock()
	if other := s.on.sockets[to.String()]; other != nil && !s.on.cut[s.at.String()] && !s.on.cut[to.String()] {
		select {
		case other.got <- packet{append([]byte(nil), b...), s.at}:
		default:
		}
	}
	return len(b), nil
}

// Close ends ReadFrom.
func (s *Socket) Close() error {
	s.once.Do(func() { close(s.gone) })
	return nil
}
