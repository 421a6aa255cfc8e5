package server

import (
	"crypto/tls"
	"net"
	"net/http"
)

// Handshakes and requests are background work. A connection leaves that class while it is idle, and for good
// when it becomes a console or a migration. net/http reports all of this on the connection's own goroutine.

func followState(c net.Conn, state http.ConnState) {
	if t, ok := c.(*tls.Conn); ok && state != http.StateNew {
		setBackground(t.NetConn(), state == http.StateActive)
	}
}

// leaveBackground is for a request that mostly waits, and would hold a thread meanwhile.
func leaveBackground(r *http.Request) {
	c, _ := r.Context().Value(connKey{}).(net.Conn)
	setBackground(c, false)
}

func setBackground(raw net.Conn, on bool) {
	switch c, ok := raw.(*conn); {
	case !ok || on == (c.leaveBackground != nil):
	case on:
		c.leaveBackground = c.enterBackground()
	default:
		c.leaveBackground()
		c.leaveBackground = nil
	}
}
