// Package vsock is the virtio socket device: streams between programs in the guest
// and the node, without a network. The guest's side is AF_VSOCK; here they are
// net.Conn values.
//
// What the guest can make the node keep is bounded: connections, the bytes that
// wait in each, and answers for which it gives no buffers.
//
// Locks: a queue's serving, then model.mu. That is never held while a queue's
// serving is waited for.
//
// Imports allowed: devices, devices/virtio, memory, snapshot.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, section 5.10 "Socket Device".
package vsock
