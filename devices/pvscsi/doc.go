// Package pvscsi is VMware's paravirtual SCSI adapter: a controller for the units of a scsi.Bus. Its request ring is one
// queue of diskio, which all disks share.
//
// Lock order: Adapter.commanding, held while a command of the registers is carried out; the locks of the diskio queue;
// Adapter.mu.
//
// Imports allowed: devices, devices/diskio, devices/dma, devices/pci, devices/scsi, devices/scsi/sense, memory, snapshot,
// storage/block.
//
// Sources: VMware publishes no specification. The interface follows Linux's drivers/scsi/vmw_pvscsi.h, and what its driver
// and that of SeaBIOS expect.
package pvscsi
