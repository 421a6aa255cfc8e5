package outbound

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// writeStep is how many bytes of a long write count as progress.
const writeStep = 256 << 10

// idleConn closes itself when no data has moved for a time. It leaves the deadlines to its user.
type idleConn struct {
	net.Conn
	limit   time.Duration
	timer   *time.Timer
	expired atomic.Bool
}

func watchIdle(conn net.Conn, limit time.Duration) net.Conn {
	c := &idleConn{Conn: conn, limit: limit}
	c.timer = time.AfterFunc(limit, func() {
		c.expired.Store(true)
		conn.Close()
	})
	return c
}

func (c *idleConn) Read(p []byte) (int, error) { return c.moved(c.Conn.Read(p)) }

func (c *idleConn) Write(p []byte) (done int, err error) {
	for n := 0; done < len(p) && err == nil; done += n {
		n, err = c.moved(c.Conn.Write(p[done:min(len(p), done+writeStep)]))
	}
	return done, err
}

func (c *idleConn) moved(n int, err error) (int, error) {
	if err == nil {
		c.timer.Reset(c.limit)
	} else if c.expired.Load() {
		err = fmt.Errorf("the server was silent for %v: %w", c.limit, os.ErrDeadlineExceeded)
	}
	return n, err
}

func (c *idleConn) Close() error {
	c.timer.Stop()
	return c.Conn.Close()
}
