package cork

import "net"

// RecordSize is the most data in a TLS record.
const RecordSize = 16 << 10

// Conn is a connection that can hold small writes back until it is told to stop, as with Linux's TCP_CORK.
type Conn interface{ Cork(on bool) }

// For corks the connection under a TLS connection, if it can and n bytes are several records. The
// caller calls the result when it has written them.
func For(c net.Conn, n int) (uncork func()) {
	if n > RecordSize {
		if raw := Under(c); raw != nil {
			raw.Cork(true)
			return func() { raw.Cork(false) }
		}
	}
	return func() {}
}

// Under returns the connection under a TLS connection; nil if there is none that can be corked.
func Under(c net.Conn) Conn {
	secured, ok := c.(interface{ NetConn() net.Conn })
	if !ok {
		return nil
	}
	raw, _ := secured.NetConn().(Conn)
	return raw
}
