// Package net is the virtio network device, over any ether.Link.
//
// A frame that the guest sends is handed on where it lies, and one that it
// receives is copied into its buffers in the sender's call: from guest to guest
// that is the only copy. Where the receiver has no buffers, frames wait in a
// backlog that has an end.
//
// Imports allowed: devices/backlog, devices/virtio, memory, network/ether, snapshot.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.1 "Network Device".
package net
