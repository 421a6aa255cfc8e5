// Package storage drives USB mass storage devices by the Bulk-Only Transport: each logical unit
// that is a disk with a medium is a block.Disk. A device executes one command at a time, and its
// data is copied, so an unplugged device never holds memory of a request.
//
// Imports allowed: drivers/diskio, drivers/scsi, drivers/usb, internal/scsiproto, storage/block.
//
// Sources: Universal Serial Bus Mass Storage Class, Bulk-Only Transport 1.0; the Linux kernel's
// drivers/usb/storage/transport.c and scsiglue.c for how devices depart from it.
package storage
