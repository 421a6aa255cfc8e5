package background

import "net"

// Conn marks whoever reads or writes c, for the time of the call. That paces the goroutines of a library,
// which have no mark of their own.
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
