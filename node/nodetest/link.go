package nodetest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// Link carries the connections of live migrations to one node, in a synctest bubble. The source's
// writes take time, and Round is called at the end of each round of pre-copy.
type Link struct {
	Receive func(io.ReadWriter) error // of the destination
	Round   func()
	// Before, if set, is called before each write of the source, with the number of its connection.
	Before func(conn int, p []byte)

	mu    sync.Mutex // guards what follows
	conns []net.Conn
	down  bool
}

// A write takes linkLatency, and a second for each linkSpeed bytes.
const linkLatency, linkSpeed = 5 * time.Millisecond, 4 << 20

// Downtime is enough for an empty round on a Link, and too little for one of 4 MiB, even compressed.
const Downtime = linkLatency + 100*time.Microsecond

var errLinkDown = errors.New("no route to the node")

// Dial is a migration.Dialer.
func (l *Link) Dial(context.Context) (io.ReadWriteCloser, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		return nil, errLinkDown
	}
	here, there := net.Pipe()
	go func() {
		_ = l.Receive(there)
		_ = there.Close()
	}()
	l.conns = append(l.conns, here)
	return &linkConn{here, l, len(l.conns) - 1}, nil
}

// Cut breaks all connections, and refuses new ones for a time.
func (l *Link) Cut(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close()
	}
	l.down = true
	time.AfterFunc(d, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.down = false
	})
}

type linkConn struct {
	net.Conn
	link   *Link
	number int
}

func (c *linkConn) Write(p []byte) (int, error) {
	if bytes.HasSuffix(p, []byte("r\x00\x00\x00\x00")) {
		c.link.Round()
	}
	if c.link.Before != nil {
		c.link.Before(c.number, p)
	}
	time.Sleep(linkLatency + time.Duration(len(p))*time.Second/linkSpeed)
	return c.Conn.Write(p)
}
