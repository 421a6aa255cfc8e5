// Package blk is the virtio block device, over any block.Disk.
//
// All requests of a notification go down in one Submit, with their data where it
// lies in the guest's memory. A disk that completes there does so on the vCPU's
// own thread. Nothing is allocated for a request.
//
// Imports allowed: devices, devices/diskerror, devices/virtio, memory, snapshot, storage/block, storage/burst.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.2 "Block Device".
package blk
