// Package balloon is the virtio memory balloon: the host asks the guest for
// memory, the guest gives pages, and their frames are free for others. Without
// being asked a guest reports pages that it does not use, and how its memory is.
//
// Imports allowed: devices, devices/virtio, memory, snapshot.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.5 "Traditional Memory
// Balloon Device".
package balloon
