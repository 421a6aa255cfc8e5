package stack

import (
	"errors"
	"fmt"
	"net/netip"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv6"
)

// ErrRefused: netstack has not done what was asked.
var ErrRefused = errors.New("refused by the TCP/IP stack")

func failure(what string, err tcpip.Error) error {
	return fmt.Errorf("%s: %w: %s", what, ErrRefused, err)
}

// withoutZone is for the addresses of callers. Netstack takes no zone, and has only one interface here.
func withoutZone(a netip.Addr) netip.Addr { return a.WithZone("") }

func protocolOf(a netip.Addr) tcpip.NetworkProtocolNumber {
	if a.Is4() {
		return ipv4.ProtocolNumber
	}
	return ipv6.ProtocolNumber
}

// everywhere is the prefix of all addresses of that kind.
func everywhere(like netip.Addr) netip.Prefix {
	if like.Is4() {
		return netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	}
	return netip.PrefixFrom(netip.IPv6Unspecified(), 0)
}
