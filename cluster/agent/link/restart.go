package link

import "errors"

// errRestarted ends a connection to a member that has restarted.
var errRestarted = errors.New("the other side has started again")

// path identifies an inbound connection: member, source host and local address.
type path struct{ from, host, to string }

// inboundConn is the identity of an open inbound connection.
type inboundConn struct{ _ byte }

// trackInbound records the newest connection on a path, until end is called. A member has one per
// path at a time. If a second one arrives, the member has lost its power or its network, so this
// node's connections to it are dead too. TCP would take a minute or more to detect that, during
// which the member receives nothing.
//
// The same is assumed when the last connection from a member times out, since its next one would
// then find none to replace.
func (l *Links) trackInbound(p path) (end func(timedOut bool)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inbound[p] != nil {
		l.reopen(p.from)
	}
	last := new(inboundConn)
	l.inbound[p] = last
	return func(timedOut bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.inbound[p] == last {
			delete(l.inbound, p)
		}
		for other := range l.inbound {
			timedOut = timedOut && other.from != p.from
		}
		if timedOut {
			l.reopen(p.from)
		}
	}
}

// reopen ends the connections to a member. The caller holds mu.
func (l *Links) reopen(member string) {
	if l.reconnects[member] != nil {
		close(l.reconnects[member])
		delete(l.reconnects, member)
	}
}

// reconnectSignal returns a channel that is closed when the current connections to a member are
// dead.
func (l *Links) reconnectSignal(member string) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reconnects[member] == nil {
		l.reconnects[member] = make(chan struct{})
	}
	return l.reconnects[member]
}
