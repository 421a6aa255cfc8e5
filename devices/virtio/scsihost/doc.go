// Package scsihost is the virtio SCSI host device, known as virtio-scsi: a controller for the units of a scsi.Bus.
//
// As in package blk, data stays in the guest's memory, and nothing is allocated for a command. The response of a
// successful command is written before its request goes to the disk, so a disk's thread only has to push the chain.
//
// Locks: the control queue's serving comes before that of the request queues.
//
// Imports allowed: devices, devices/diskerror, devices/diskio, devices/scsi, devices/scsi/sense, devices/virtio, memory,
// snapshot, storage/block, storage/burst.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.6 "SCSI Host Device".
package scsihost
