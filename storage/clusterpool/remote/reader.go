package remote

import (
	"bufio"
	"net"
	"time"
)

// newReader returns a reader that fails after a time without data.
func newReader(conn net.Conn, silence time.Duration) *bufio.Reader {
	w := &watchedConn{conn: conn, silence: silence}
	w.arm()
	return bufio.NewReaderSize(w, readBuffer)
}

// watchedConn keeps a connection's read deadline ahead of its reads.
type watchedConn struct {
	conn    net.Conn
	silence time.Duration
	armed   time.Time
}

func (w *watchedConn) Read(p []byte) (int, error) {
	if time.Since(w.armed) > w.silence/16 { // a deadline costs a timer
		w.arm()
	}
	return w.conn.Read(p)
}

func (w *watchedConn) arm() {
	w.armed = time.Now()
	_ = w.conn.SetReadDeadline(w.armed.Add(w.silence)) // the read reports a closed connection
}
