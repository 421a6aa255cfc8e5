// Package offload does in software what the sender of a frame has left undone:
// checksums of TCP and UDP, and cutting into frames that a link takes. The pieces
// are sent as headers made anew and payload that lies where it lay; nothing is
// copied but headers, and nothing is allocated. Merger does the reverse.
//
// Imports allowed: network/ether, network/packet.
//
// Sources: RFC 1071 "Computing the Internet Checksum", section 2; RFC 1624, section
// 3; RFC 9293, section 3.1 "Header Format"; RFC 768; Linux's Documentation/
// networking/segmentation-offloads.rst; Virtual I/O Device (VIRTIO) Version 1.2,
// section 5.1.6.2 "Packet Transmission".
package offload
