// Package scsi is what the drivers of SCSI disks share: the commands of a block device, the
// meaning of status and sense data, and the probing of a logical unit. For host adapters with
// queues it also scans the targets and makes the disks; a driver supplies an Adapter and its
// Queues.
//
// Imports allowed: drivers/diskio, drivers/dma, drivers/pci, internal/scsiproto, storage/block.
//
// Sources: SCSI Block Commands - 4 (SBC-4), SCSI Primary Commands - 5 (SPC-5) and SCSI
// Architecture Model - 5 (SAM-5), by the names of commands and pages.
package scsi
