package stack

import (
	"time"

	"gvisor.dev/gvisor/pkg/tcpip"
)

// keepalive holds the TCP keep-alive parameters (RFC 1122 section 4.2.3.6). Without
// probes, an idle connection to a peer that has vanished would stay open for ever.
type keepalive struct {
	idle, interval time.Duration
	probes         int
}

// defaultKeepalive gives up on a peer after 3 minutes of silence.
var defaultKeepalive = keepalive{idle: time.Minute, interval: 15 * time.Second, probes: 8}

// enable turns the probes on for a connected endpoint.
func (k keepalive) enable(e tcpip.Endpoint) {
	idle, interval := tcpip.KeepaliveIdleOption(k.idle), tcpip.KeepaliveIntervalOption(k.interval)
	_ = e.SetSockOpt(&idle) // TCP endpoints take all three
	_ = e.SetSockOpt(&interval)
	_ = e.SetSockOptInt(tcpip.KeepaliveCountOption, k.probes)
	e.SocketOptions().SetKeepAlive(true)
}
