package cork

import "net"

const recordSize = 16 << 10

// Conn is a connection that can hold small writes back until it is told to stop, as with Linux's TCP_CORK.
type Conn interface{ Cork(on bool) }

// For corks the connection under a TLS connection, if it can and n bytes are several records. The
// caller calls the result when it has written them.
func For(c net.Conn, n int) (uncork func()) {
	if n <= recordSize {
		return func() {}
	}
	if secured, ok := c.(interface{ NetConn() net.Conn }); ok {
		if raw, ok := secured.NetConn().(Conn); ok {
			raw.Cork(true)
			return func() { raw.Cork(false) }
		}
	}
	return func() {}
}
