package network

import (
	"fmt"
	"net"
	"sync"

	"ringo/api/bundle"
)

// Packets is a UDP port on all networks of a role, also on those that ringo.yaml gets later.
type Packets struct {
	manager *Manager
	role    bundle.Role
	port    uint16
	got     chan datagram
	done    chan struct{}

	mu    sync.Mutex
	parts map[*own]net.PacketConn
}

type datagram struct {
	data []byte
	from net.Addr
}

// maxDatagram is the largest without fragments.
const maxDatagram = 1500

// ListenPacket opens a UDP port on all networks that have the role.
func (m *Manager) ListenPacket(role bundle.Role, port uint16) (*Packets, error) {
	p := &Packets{manager: m, role: role, port: port, got: make(chan datagram), done: make(chan struct{}), parts: map[*own]net.PacketConn{}}
	list := m.withRole(role)
	if len(list) == 0 {
		return nil, fmt.Errorf("%w: give a network of ringo.yaml addresses and the role %s", ErrNoAddress, role)
	}
	for _, w := range list {
		if _, err := p.open(w); err != nil {
			_ = p.Close()
			return nil, err
		}
	}
	return p, nil
}

// open gives the socket on a network. It makes one if the network is new or its stack has
// restarted.
func (p *Packets) open(w *Network) (net.PacketConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.done:
		return nil, net.ErrClosed
	default:
	}
	if c := p.parts[w.own]; c != nil {
		return c, nil
	}
	c, err := w.own.ListenPacket(p.port)
	if err != nil {
		return nil, fmt.Errorf("UDP port %d on network %s: %w", p.port, w.Name, err)
	}
	p.parts[w.own] = c
	go p.pass(w, c)
	return c, nil
}

// pass forwards the packets of one socket to ReadFrom.
func (p *Packets) pass(w *Network, c net.PacketConn) {
	defer p.manager.env.Log.Recover("a network port")
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.parts[w.own] == c {
			delete(p.parts, w.own)
		}
		_ = c.Close()
	}()
	for {
		b := make([]byte, maxDatagram)
		n, from, err := c.ReadFrom(b)
		if err != nil {
			return
		}
		select {
		case p.got <- datagram{b[:n], from}:
		case <-p.done:
			return
		}
	}
}

// ReadFrom returns the next packet from any network.
func (p *Packets) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case d := <-p.got:
		return copy(b, d.data), d.from, nil
	case <-p.done:
		return 0, nil, net.ErrClosed
	}
}

// WriteTo sends a packet to an address of UDP.
func (p *Packets) WriteTo(b []byte, to net.Addr) (int, error) {
	w := p.manager.routeTo(p.role, to.String())
	if w == nil {
		return 0, ErrNoAddress
	}
	c, err := p.open(w)
	if err != nil {
		return 0, err
	}
	return c.WriteTo(b, to)
}

// Close ends ReadFrom and WriteTo.
func (p *Packets) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.done:
		return nil
	default:
	}
	close(p.done)
	for _, c := range p.parts {
		_ = c.Close()
	}
	return nil
}

// routeTo is the network of a role by which HOST:PORT is reached; nil if the role has none.
func (m *Manager) routeTo(role bundle.Role, address string) *Network {
	host, _, err := net.SplitHostPort(address)
	list := m.withRole(role)
	if err != nil || len(list) == 0 {
		return nil
	}
	return route(list, host)
}

// NetworkTo names the network of a role by which HOST:PORT is reached; "" if the role has
// none.
func (m *Manager) NetworkTo(role bundle.Role, address string) string {
	if w := m.routeTo(role, address); w != nil {
		return w.Name
	}
	return ""
}
