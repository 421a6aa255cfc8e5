// Package scsi drives virtio SCSI host adapters: each logical unit that is a disk is a
// block.Disk.
//
// Imports allowed: drivers/diskio, drivers/dma, drivers/pci, drivers/virtio, storage/block.
//
// Sources: Virtual I/O Device (VIRTIO) Version 1.2, section 5.6 "SCSI Host Device";
// SCSI Block Commands - 4 (SBC-4) and SCSI Primary Commands - 5 (SPC-5), by the names
// of commands and pages.
package scsi
