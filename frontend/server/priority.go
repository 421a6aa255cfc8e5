package server

import (
	"crypto/tls"
	"net"
	"net/http"
)

// Handshakes and requests run as background work. A connection stops being
// background work while it is idle, and for good when it becomes a console or a
// migration. net/http reports these changes on the connection's own goroutine.

func followState(c net.Conn, state http.ConnState) {
	if t, ok := c.(*tls.Conn); ok && state != http.StateNew {
		setBackground(t.NetConn(), state == http.StateActive)
	}
}

// leaveBackground ends the background priority of a request. A request that
// mostly waits calls it, because it would otherwise hold a thread while it
// waits.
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
