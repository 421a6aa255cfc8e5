// Package conntrack tracks the connections of guests, for the firewall and for NAT.
//
// Connections are described from the guest's side, so both directions of one have the same Key. A
// Table has a fixed size and allocates nothing after New. Established connections are never evicted,
// and a single source can fill three quarters of a table at most.
//
// Fragments are not reassembled: the first one has the verdict for the rest of its datagram. TCP's
// windows are not tracked, except that a reset must be near the last acknowledgement.
//
// Imports allowed: network/ether, network/packet.
//
// Sources: RFC 9293 (TCP); RFC 792 and RFC 4443 (ICMP); RFC 1858, RFC 3128 and RFC 7112 (attacks by
// fragments); RFC 5095 (routing headers); RFC 4787, RFC 5382 and RFC 5508 (timeouts).
package conntrack
