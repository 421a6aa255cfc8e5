// Package blk drives virtio block devices.
//
// Imports allowed: drivers/diskio, drivers/dma, drivers/pci, drivers/virtio, storage/block.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.2 "Block Device".
package blk
