// Package rng is the virtio entropy device. Its bytes come from crypto/rand.
//
// Imports allowed: devices/virtio, snapshot.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.4 "Entropy Device".
package rng
