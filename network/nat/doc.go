// Package nat is the IPv4 router of NAT networks. It translates TCP, UDP and ICMP queries to the
// node's address, forwards ports, and serves DHCP.
//
// A Router has one Inside for each NAT network. An Inside is a port of that network's switch. The Router also has
// one Outside for each network through which guests leave. An Outside sees the node's frames before the node's
// TCP/IP stack does.
//
// A frame is translated in its sender's call, without allocation. Only the copy of its headers changes, so its
// offloads stay valid. One lock guards all state, and no frame is sent while it is held.
//
// docs/internals/nat.md has the invariants and the failure cases.
//
// Imports allowed: internal/locked, network/conntrack, network/dhcp, network/ether, network/offload, network/packet.
//
// Sources: RFC 3022 (NAT); RFC 4787, RFC 5382 and RFC 5508 (its behaviour for UDP, TCP and ICMP);
// RFC 1812 (routers); RFC 1624 (incremental checksums); RFC 791 (fragmentation); RFC 1191 (path MTU);
// RFC 826 (ARP); RFC 2131, section 4.3 (DHCP servers).
package nat
