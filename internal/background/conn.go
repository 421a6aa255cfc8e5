package background

import "net"

// Conn wraps c so that each Read and Write marks its caller for the time of the
// call. This slows down a library's goroutines, which cannot be marked
// directly.
func Conn(c net.Conn) net.Conn { return conn{c} }

type conn struct{ net.Conn }

func (c conn) Read(p []byte) (int, error) {
	defer Enter()()
	return c.Conn.Read(p)
}

func (c conn) Write(p []byte) (int, error) {
	defer Enter()()
	return c.Conn.Write(p)
}
