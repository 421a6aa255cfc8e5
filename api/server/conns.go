package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/server/auth"
	"ringo/control/fault"
	"ringo/memory/budget"
)

// Bounds of the connections. A stranger is one from which nobody has logged in yet.
const (
	maxStrangers = 128 // who have said something in TLS, and as many who have not
	maxKnown     = 2048
	// fair is how many strangers an address may have before it makes room for others.
	fair = maxStrangers / 4
)

// connBytes is the host memory charged for a connection: TLS and HTTP buffers, and two goroutines.
const connBytes = 64 << 10

// rescueConns is how many new connections of each role are served however short memory is, so
// that an administrator can stop a VM.
const rescueConns = 32

// conns keeps count of connections. When there are too many strangers, the oldest one
// goes, first of an address that has more than its fair share. Who says nothing does not
// take the place of who has begun to talk, and everybody has as much time to log in as it
// takes a hundred others to come.
type conns struct {
	heap *budget.Account // is charged for each

	mu        sync.Mutex
	strangers [2][]*conn // silent ones and others, the oldest first
	known     int
	rescued   map[string]int // by role: the known ones that came while memory was short
}

// conn is a connection that is counted.
type conn struct {
	net.Conn
	all   *conns
	from  netip.Addr
	since time.Time
	talks int // 1 from its client's hello on; the lock of all guards it
	known atomic.Bool
	// rescued is the role under which it counts in conns.rescued, or empty; the lock of all guards it.
	rescued string
	once    sync.Once
}

type guardedListener struct {
	net.Listener
	all *conns
}

func (c *conns) guard(l net.Listener) net.Listener { return guardedListener{l, c} }

// Accept gives the next connection.
func (l guardedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	n := &conn{Conn: c, all: l.all, from: auth.ClientPrefix(c.RemoteAddr().String()), since: time.Now()}
	l.all.heap.Force(connBytes)
	l.all.add(n)
	return n, nil
}

func (c *conns) add(n *conn) {
	c.mu.Lock()
	gone := c.enter(n)
	c.mu.Unlock()
	if gone != nil {
		gone.Close()
	}
}

// greet notes that the other side of a connection has sent its hello.
func (c *conns) greet(raw net.Conn) {
	n, ok := raw.(*conn)
	if !ok {
		return
	}
	c.mu.Lock()
	var gone *conn
	if c.forget(n) { // not if it was closed at this moment
		n.talks = 1
		gone = c.enter(n)
	}
	c.mu.Unlock()
	if gone != nil {
		gone.Close()
	}
}

// enter puts a stranger on its list, and gives the one that has to go for it, or nil.
func (c *conns) enter(n *conn) *conn {
	list := append(c.strangers[n.talks], n)
	c.strangers[n.talks] = list
	if len(list) <= maxStrangers {
		return nil
	}
	count := map[netip.Addr]int{}
	most := list[0].from
	for _, n := range list {
		if count[n.from]++; count[n.from] > count[most] {
			most = n.from
		}
	}
	for _, n := range list {
		if n.from == most || count[most] <= fair {
			return n
		}
	}
	return nil
}

// Close ends the connection, and its place is free.
func (n *conn) Close() error {
	n.once.Do(func() {
		n.all.heap.Give(connBytes)
		n.all.mu.Lock()
		defer n.all.mu.Unlock()
		if n.known.Load() {
			if n.all.known--; n.rescued != "" {
				n.all.rescued[n.rescued]--
			}
			return
		}
		n.all.forget(n)
	})
	return n.Conn.Close()
}

// forget takes a connection off the list of strangers; false if it was not there.
func (c *conns) forget(n *conn) bool {
	list := c.strangers[n.talks]
	i := slices.Index(list, n)
	if i < 0 {
		return false
	}
	c.strangers[n.talks] = slices.Delete(list, i, i+1)
	return true
}

// introduce says that somebody with a login uses the connection. It refuses if there are
// too many of them.
func (n *conn) introduce(role string) error {
	if n.known.Load() {
		return nil
	}
	short := !n.all.heap.Take(0) // the connection is charged already
	n.all.mu.Lock()
	defer n.all.mu.Unlock()
	switch {
	case n.all.known >= maxKnown:
		return fault.New(http.StatusServiceUnavailable, fmt.Sprintf("%d connections are open already", maxKnown), "close some")
	case short && n.all.rescued[role] >= rescueConns:
		return fault.NoMemory("another connection")
	case n.all.forget(n): // not if it was closed at this moment
		n.all.known++
		n.known.Store(true)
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
func (n *conn) overdue() bool { return !n.known.Load() && time.Since(n.since) >= idleTime }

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
