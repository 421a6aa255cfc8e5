// Package conntrack tracks the connections of guests, for the firewall and for NAT.
//
// The terms are netfilter's. A Tuple identifies a connection. The direction of its first packet is the
// original direction, and the other one is the reply direction. A connection is assured once both sides have
// shown that they take part. Unlike netfilter, a tuple names the guest's end and the remote end instead of
// a source and a destination, so one tuple serves both directions. With NAT an entry has a second, translated
// tuple.
//
// A Table has a fixed size, and allocates nothing after New. An established connection is never evicted.
// A single source can keep at most three quarters of a table.
//
// Fragments are not reassembled: the verdict on the first fragment holds for the rest of its datagram. TCP's
// windows are not tracked, except that an RST or a FIN must be near the last acknowledgement.
//
// docs/internals/firewall.md has the states, the timeouts and the format of exported connections.
//
// Imports allowed: network/ether, network/packet.
//
// Sources: RFC 9293 (TCP); RFC 792 and RFC 4443 (ICMP); RFC 1858, RFC 3128 and RFC 7112 (attacks by
// fragments); RFC 5095 (routing headers); RFC 4787, RFC 5382 and RFC 5508 (timeouts).
package conntrack
