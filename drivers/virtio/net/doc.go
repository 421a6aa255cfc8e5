// Package net drives virtio network devices: several pairs of queues with RSS, checksums and
// segmentation of TCP in both directions, and jumbo frames, as far as a device has them. They
// pass on all that is on their wire, as they do until a driver sets filters.
//
// Imports allowed: drivers/dma, drivers/nicio, drivers/pci, drivers/virtio, network/ether,
// network/offload, network/packet.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.1 "Network Device".
package net
