// Package disks is the table of drivers for disks, and how the machine's disks are
// called. It follows the disks that come and go, and restarts controllers that were lost;
// docs/internals/disk-hot-plug.md has the rules.
//
// Imports allowed: drivers/ahci, drivers/diskio, drivers/nvme, drivers/pci, drivers/pvscsi, drivers/scsi,
// drivers/usb/storage, drivers/virtio/blk, drivers/virtio/scsi, internal/wait, storage/block.
package disks
