// Package stack gives the node addresses of its own on a network: gVisor's netstack
// over an ether.Link, with what keeps it apart from the rest of the node.
//
//   - Frames are copied once, wait in a bounded queue, and are checked before netstack
//     gets them, so that the code that is not ours sees only what is sound.
//   - A panic in netstack ends its connections, not the node: the stack is made anew,
//     and its listeners go on. docs/reference/threat-model.md says which goroutine of netstack
//     has no such boundary.
//
// Storage and migration connections (Bulk) are served by package network/tcp instead.
//
// Users see only types of package net and net/netip.
//
// Imports allowed: internal/locked, internal/reservedport, memory/budget, network/dhcp, network/ether, network/offload, network/packet,
// network/tcp.
//
// Sources: RFC 791, RFC 8200, RFC 9293, RFC 768 (headers); RFC 4862 "IPv6 Stateless
// Address Autoconfiguration"; RFC 8106 (DNS servers in router advertisements).
package stack
