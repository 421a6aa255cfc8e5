// Package capture records the frames that a tap of the switch sees, in the file format pcap.
//
// The sender of a frame never waits for the reader. What finds no room in the buffer is counted as lost.
//
// Imports allowed: internal/locked, network/ether, network/packet.
//
// Sources: draft-ietf-opsawg-pcap "PCAP Capture File Format"; pcap-filter(7) for the syntax of filters.
package capture
