// Package ahci is the SATA controller of Intel's ICH9 in AHCI mode, with disks and CD drives on
// its ports. Each port is a queue of diskio.
//
// Locks: Controller.mu guards the registers and the state of all drives. It comes after the locks
// of diskio.
//
// Imports allowed: devices, devices/diskio, devices/dma, devices/pci, devices/scsi/mmc, devices/scsi/sense, memory,
// snapshot, storage/block.
//
// Sources: Serial ATA Advanced Host Controller Interface 1.3.1; Serial ATA Revision 3.0, sections
// 10.3 "FIS Types" and 13.6 "Native Command Queuing"; ATA/ATAPI Command Set 2 (ACS-2).
package ahci
