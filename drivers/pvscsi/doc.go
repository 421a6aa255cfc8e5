// Package pvscsi drives VMware's paravirtual SCSI adapter: each logical unit that is a disk is a
// block.Disk.
//
// Imports allowed: drivers/diskio, drivers/dma, drivers/pci, drivers/scsi, internal/scsiproto, storage/block.
//
// Sources: VMware publishes no specification. The interface follows the Linux kernel's
// drivers/scsi/vmw_pvscsi.h.
package pvscsi
