// Package serial is virtio-serial with one named port, for a program in the guest that answers the
// host's requests: the console device with the multiport feature, and without a console.
//
// Imports allowed: devices/virtio, snapshot.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.3 "Console Device".
package serial
