// Package ahci drives SATA disks behind AHCI host adapters. Each port with a disk has a
// queue of its own; with native command queueing up to 32 commands are under way.
//
// A disk whose link was interrupted may have lost power, and its write cache with it. It is gone for good then, and
// whatever the port has afterwards is a new disk.
//
// Imports allowed: drivers/diskio, drivers/dma, drivers/pci, internal/oplock, internal/wait, storage/block.
//
// Sources: Serial ATA Advanced Host Controller Interface (AHCI) Specification 1.3.1,
// chapters 3 "HBA Memory Registers", 4 "System Memory Structures", 5 "Data Transfer
// Operation", 6 "Error Reporting and Recovery" and 10 "Software Guidelines"; ATA/ATAPI
// Command Set - 3 (ACS-3), by the names of commands and logs.
package ahci
