package network

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"ringo/api/bundle"
	"ringo/network/stack"
)

// listener accepts connections to a port on all networks that have one of some roles, now or later.
type listener struct {
	manager *Manager
	roles   []bundle.Role
	port    uint16
	conns   chan net.Conn
	done    chan struct{}

	mu     sync.Mutex
	parts  map[*own]net.Listener
	addr   net.Addr
	closed bool
}

// Listen takes TCP connections to a port on all networks that have the role, of which there must be
// one, and on those that have one of also.
func (m *Manager) Listen(role bundle.Role, port uint16, also ...bundle.Role) (net.Listener, error) {
	m.changing.Lock()
	defer m.changing.Unlock()
	if len(m.withRole(role)) == 0 {
		return nil, fmt.Errorf("%w: give a network of ringo.yaml addresses and the role %s", ErrNoAddress, role)
	}
	d := &listener{
		manager: m, roles: append([]bundle.Role{role}, also...), port: port,
		conns: make(chan net.Conn), done: make(chan struct{}), parts: map[*own]net.Listener{},
	}
	m.mu.Lock()
	m.listeners = append(m.listeners, d)
	m.mu.Unlock()
	for _, w := range m.List() {
		if !d.wants(w) {
			continue
		}
		if err := d.open(w); err != nil {
			_ = d.Close()
			return nil, err
		}
	}
	return d, nil
}

// updateListeners has each listener on the networks that have its roles now, and on no others.
func (m *Manager) updateListeners() (err error) {
	m.mu.Lock()
	listeners := slices.Clone(m.listeners)
	m.mu.Unlock()
	for _, d := range listeners {
		list := slices.DeleteFunc(slices.Clone(m.List()), func(w *Network) bool { return !d.wants(w) })
		d.keep(list)
		for _, w := range list {
			err = errors.Join(err, d.open(w))
		}
	}
	return err
}

// listens reports whether a service of the node takes connections by a role.
func (m *Manager) listens(role bundle.Role) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.listeners, func(d *listener) bool { return d.roles[0] == role })
}

// keep stops listening on all other networks.
func (d *listener) keep(list []*Network) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for o, l := range d.parts {
		if !slices.ContainsFunc(list, func(w *Network) bool { return w.own == o }) {
			_ = l.Close()
			delete(d.parts, o)
		}
	}
}

func (d *listener) wants(w *Network) bool {
	return w.own != nil && slices.ContainsFunc(d.roles, w.def.Has)
}

// open listens on a network, unless it does already.
func (d *listener) open(w *Network) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed || d.parts[w.own] != nil {
		return nil
	}
	l, err := w.own.Listen(d.port)
	if err != nil {
		return fmt.Errorf("port %d on network %s: %w", d.port, w.Name, err)
	}
	d.parts[w.own] = l
	if d.addr == nil {
		d.addr = l.Addr()
	}
	go d.pass(l)
	return nil
}

// pass forwards the connections of one network to Accept.
func (d *listener) pass(l net.Listener) {
	defer d.manager.env.Log.Recover("a network port")
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		if d.roles[0] == bundle.RoleHeartbeat {
			stack.MarkControl(c)
		}
		select {
		case d.conns <- c:
		case <-d.done:
			_ = c.Close()
			return
		}
	}
}

// Accept implements net.Listener.
func (d *listener) Accept() (net.Conn, error) {
	select {
	case c := <-d.conns:
		return c, nil
	case <-d.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (d *listener) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil
	}
	d.closed = true
	close(d.done)
	for _, l := range d.parts {
		_ = l.Close()
	}
	d.manager.mu.Lock()
	defer d.manager.mu.Unlock()
	d.manager.listeners = slices.DeleteFunc(d.manager.listeners, func(o *listener) bool { return o == d })
	return nil
}

// Addr implements net.Listener. It returns the address on the first network.
func (d *listener) Addr() net.Addr {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.addr
}
