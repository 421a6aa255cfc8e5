package bundle

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// Syslog is a server that gets the node's log. The zero value is none.
type Syslog struct {
	Network string // "udp" or "tcp"
	Address string // HOST:PORT
}

// syslogPort is the default port of a syslog server. RFC 6587 assigns none for
// TCP, but servers use this one for both protocols.
const syslogPort = "514"

// syslog reads a server: HOST or HOST:PORT, with udp:// or tcp:// before it.
func (f field) syslog() Syslog {
	const what = "the name or IP address of a syslog server, such as 192.168.1.9, log.example.org:1514 or tcp://192.168.1.9"
	s, ok := f.scalar(what)
	if !ok {
		return Syslog{}
	}
	server := Syslog{Network: "udp"}
	rest := s
	if scheme, after, found := strings.Cut(s, "://"); found {
		server.Network, rest = strings.ToLower(scheme), strings.TrimSuffix(after, "/")
	}
	if server.Address, ok = hostPort(rest, syslogPort); !ok || server.Network != "udp" && server.Network != "tcp" {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return Syslog{}
	}
	return server
}

// hostPort checks HOST or HOST:PORT, and returns the latter.
func hostPort(s, usualPort string) (string, bool) {
	host, port, err := net.SplitHostPort(s)
	if err != nil { // there is no port
		host, port = strings.TrimSuffix(strings.TrimPrefix(s, "["), "]"), usualPort
	}
	a, err := netip.ParseAddr(host)
	n, portErr := strconv.ParseUint(port, 10, 16)
	known := err == nil && isUnicast(a) || err != nil && len(host) <= 253 && isWord(host)
	return net.JoinHostPort(host, port), known && portErr == nil && n != 0
}
