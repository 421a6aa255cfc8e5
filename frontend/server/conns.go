package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/server/auth"
	"ringo/internal/background"
	"ringo/internal/limits"
	"ringo/internal/locked"
	"ringo/memory/budget"
)

// Limits of connections. An anonymous one has had no authenticated request yet.
const (
	maxAnonymous     = limits.AnonymousConnections // after a TLS hello, and as many before one
	maxAuthenticated = limits.Connections
	// fairShare is how many anonymous connections an address may have before it is evicted first.
	fairShare = maxAnonymous / 4
)

// connBytes is the host memory charged for a connection: TLS and HTTP buffers, two goroutines, and a
// short body or answer.
const connBytes = 64 << 10

// rescueConns is how many new connections of each role are served however short memory is, so
// that an administrator can stop a VM.
const rescueConns = 32

// conns limits connections. When there are too many anonymous ones, it evicts the oldest, first of
// an address above fairShare. A silent connection never evicts one that has sent its hello, and each
// has at least the time to log in that a hundred others take to arrive.
type conns struct {
	heap *budget.Account // is charged for each

	mu            sync.Mutex
	anonymous     [2][]*conn // before and after the hello, the oldest first
	authenticated int
	rescued       map[string]int // by role: authenticated ones that came while memory was short
}

// conn is a connection that is counted.
type conn struct {
	net.Conn
	all           *conns
	from          netip.Addr
	since         time.Time
	hello         int // 1 from its client's hello on; the lock of all guards it
	authenticated atomic.Bool
	// rescued is the role under which it counts in conns.rescued, or empty; the lock of all guards it.
	rescued string
	once    sync.Once
	// leaveBackground is not nil while the connection's goroutine is marked as
	// background work.
	leaveBackground func()
	enterBackground func() (leave func())
}

type guardedListener struct {
	net.Listener
	all *conns
}

func (c *conns) guard(l net.Listener) net.Listener { return guardedListener{l, c} }

// Accept returns the next connection.
func (l guardedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	n := &conn{Conn: c, all: l.all, from: auth.ClientPrefix(c.RemoteAddr().String()), since: time.Now(), enterBackground: background.EnterRequest}
	l.all.heap.Force(connBytes)
	l.all.add(n)
	return n, nil
}

func (c *conns) add(n *conn) {
	evicted := locked.Get(&c.mu, func() *conn { return c.enter(n) })
	if evicted != nil {
		evicted.Close()
	}
}

// noteHello records that a client has sent its TLS hello.
func (c *conns) noteHello(raw net.Conn) {
	n, ok := raw.(*conn)
	if !ok {
		return
	}
	var evicted *conn
	locked.Do(&c.mu, func() {
		if c.forget(n) { // unless it was just closed
			n.hello = 1
			evicted = c.enter(n)
		}
	})
	if evicted != nil {
		evicted.Close()
	}
}

// enter lists an anonymous connection, and gives the one to evict, or nil.
func (c *conns) enter(n *conn) *conn {
	list := append(c.anonymous[n.hello], n)
	c.anonymous[n.hello] = list
	if len(list) <= maxAnonymous {
		return nil
	}
	count := map[netip.Addr]int{}
	most := list[0].from
	for _, n := range list {
		count[n.from]++
		if count[n.from] > count[most] {
			most = n.from
		}
	}
	for _, n := range list {
		if n.from == most || count[most] <= fairShare {
			return n
		}
	}
	return nil
}

// Close closes the connection and frees its slot.
func (n *conn) Close() error {
	n.once.Do(func() {
		n.all.heap.Give(connBytes)
		n.all.mu.Lock()
		defer n.all.mu.Unlock()
		if n.authenticated.Load() {
			n.all.authenticated--
			if n.rescued != "" {
				n.all.rescued[n.rescued]--
			}
			return
		}
		n.all.forget(n)
	})
	return n.Conn.Close()
}

// forget takes a connection off the anonymous list; false if it was not there.
func (c *conns) forget(n *conn) bool {
	list := c.anonymous[n.hello]
	i := slices.Index(list, n)
	if i < 0 {
		return false
	}
	c.anonymous[n.hello] = slices.Delete(list, i, i+1)
	return true
}

// admit counts the connection as authenticated. It fails if there are too many
// authenticated connections.
func (n *conn) admit(role string) error {
	if n.authenticated.Load() {
		return nil
	}
	short := !n.all.heap.Take(0) // the connection is charged already
	n.all.mu.Lock()
	defer n.all.mu.Unlock()
	switch {
	case n.all.authenticated >= maxAuthenticated:
		return errcode.Unavailable.New(fmt.Sprintf("%d connections are open already", maxAuthenticated), "close some")
	case n.all.authenticated >= maxAuthenticated-limits.AdministratorConnections && role != v1.RoleAdminister:
		return errcode.Unavailable.New(fmt.Sprintf("%d connections are open already, and the rest is for administrators", n.all.authenticated), "close some")
	case short && n.all.rescued[role] >= rescueConns:
		return fault.NoMemory("another connection")
	case n.all.forget(n): // unless it was just closed
		n.all.authenticated++
		n.authenticated.Store(true)
		if short {
			if n.all.rescued == nil {
				n.all.rescued = map[string]int{}
			}
			n.rescued = role
			n.all.rescued[role]++
		}
	}
	return nil
}

// overdue reports whether the connection has been open for idleTime without a login.
func (n *conn) overdue() bool { return !n.authenticated.Load() && time.Since(n.since) >= idleTime }

type connKey struct{}

// withConn lets handlers find the connection.
func withConn(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	if n, ok := c.(*conn); ok {
		return context.WithValue(ctx, connKey{}, n)
	}
	return ctx
}
