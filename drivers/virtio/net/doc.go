// Package net drives virtio network devices. They have one queue in each direction,
// and pass on all that is on their wire, as they do until a driver sets filters.
//
// Imports allowed: drivers/dma, drivers/nicio, drivers/pci, drivers/virtio, network/ether.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.1 "Network Device".
package net
