// Package vswitch is an Ethernet switch between the NICs of VMs, the node
// itself and the machine's own cards.
//
// A frame goes from its sender's memory to the receiver in the sender's call: no
// queue, no goroutine, no allocation. What is read on the way (ports, addresses,
// who is connected) is immutable or atomic, so senders do not wait for each other;
// one lock serves all who change something.
//
// docs/internals/network.md has the rules.
//
// Imports allowed: internal/locked, network/ether, network/offload, network/packet.
//
// Sources: IEEE 802.1Q-2018, clauses 8.6 "The Forwarding Process" (reserved
// addresses: table 8-1), 8.7 "The Learning Process" and 8.8 "The Filtering Database";
// RFC 826 "An Ethernet Address Resolution Protocol"; RFC 903; RFC 4861, section 4
// "Message Formats"; RFC 6980; RFC 7113 "Implementation Advice for IPv6 Router
// Advertisement Guard"; RFC 4291, appendix A "Creating Modified EUI-64 Format
// Interface Identifiers".
package vswitch
