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
	orphan         time.Duration // how long a closed connection waits for a peer that takes no data
}

// defaultKeepalive gives up on a peer after 3 minutes of silence.
var defaultKeepalive = keepalive{idle: time.Minute, interval: 15 * time.Second, probes: 8, orphan: 5 * time.Minute}

// enable turns the probes on for a connected endpoint.
func (k keepalive) enable(e tcpip.Endpoint) {
	idle, interval := tcpip.KeepaliveIdleOption(k.idle), tcpip.KeepaliveIntervalOption(k.interval)
	_ = e.SetSockOpt(&idle) // TCP endpoints take all three
	_ = e.SetSockOpt(&interval)
	_ = e.SetSockOptInt(tcpip.KeepaliveCountOption, k.probes)
	e.SocketOptions().SetKeepAlive(true)
}

// expire bounds the life of an endpoint that is about to be closed. Netstack would keep its
// unsent data for as long as the peer answers window probes.
func (k keepalive) expire(e tcpip.Endpoint) {
	timeout := tcpip.TCPUserTimeoutOption(k.orphan)
	_ = e.SetSockOpt(&timeout)
}
