// Package probe tests paths with frames of its own: ARP and neighbour solicitations that no cache answers,
// ICMP echoes that are never fragmented, and beacons for VLANs in which the node has no address.
//
// Imports allowed: network/ether, network/packet, internal/locked, internal/wait.
//
// Source: RFC 792, 826, 1191, 4443, 4861 and 5227.
package probe
