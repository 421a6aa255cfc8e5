// Package firewall filters the frames of one NIC of a guest by stateful rules.
//
// Only the first packet of a connection meets the rules. A Chain finds its rule by two binary searches
// and the intersection of two bit sets, so the cost hardly depends on the number of rules. When the rules
// change, each connection meets them again with its next packet.
//
// All decisions are made on the copy of the headers that the receiver gets, and nothing is allocated
// for a frame.
//
// Imports allowed: network/conntrack, network/packet.
//
// Sources: Lakshman and Stiliadis, "High-speed policy-based packet forwarding using efficient
// multi-dimensional range matching" (1998); RFC 4890 "Recommendations for Filtering ICMPv6 Messages in
// Firewalls"; RFC 4861, section 6.1 (the hop limit of neighbour discovery).
package firewall
