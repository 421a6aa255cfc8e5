package remote

import (
	"bufio"
	"net"

	"ringo/internal/cork"
)

// writer gathers frames into full TLS records, and lets the records between two flushes leave together.
type writer struct {
	*bufio.Writer
	out corkedConn
}

func newWriter(conn net.Conn) *writer {
	w := &writer{out: corkedConn{conn: conn, raw: cork.Under(conn)}}
	w.Writer = bufio.NewWriterSize(&w.out, cork.RecordSize)
	return w
}

// pending reports whether something waits for Flush.
func (w *writer) pending() bool { return w.Buffered() > 0 || w.out.corked }

// Flush sends all that was written.
func (w *writer) Flush() error {
	err := w.Writer.Flush()
	w.out.set(false)
	return err
}

// corkedConn corks the connection under TLS at the first full record.
type corkedConn struct {
	conn   net.Conn
	raw    cork.Conn // nil if it cannot be corked
	corked bool
}

func (c *corkedConn) Write(p []byte) (int, error) {
	if len(p) >= cork.RecordSize {
		c.set(true)
	}
	return c.conn.Write(p)
}

func (c *corkedConn) set(on bool) {
	if c.raw != nil && c.corked != on {
		c.corked = on
		c.raw.Cork(on)
	}
}
