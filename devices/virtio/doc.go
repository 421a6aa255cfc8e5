// Package virtio is what all virtio devices of a guest share: the transport over
// PCI, split and packed queues, resets, interrupts, life and saved state. A
// device type is a Model in a package below this one.
//
// The guest is hostile. A descriptor is copied once, then checked, and only the
// copy is used. A driver that breaks the rules finds DEVICE_NEEDS_RESET in the
// device's status, and all its queues at rest, until it resets the device.
//
// Locks, in their order: Device.mu for the registers; Queue.serving for the side
// on which the driver makes buffers available, held while the Model serves it;
// Queue.mu for the side on which they go back. A Model may hold locks of its own
// while it pushes, but not while it waits for a Queue's serving.
//
// Threads that also work for other guests use TryBegin and Push, which neither wait for
// serving nor fault guest memory in; nobody does that while holding Queue.mu. What they leave
// is done in deferred turns (turn.go). Slices whose size the driver decides are charged to the
// VM's budget (borrow.go).
//
// Imports allowed: devices, devices/dma, devices/pci, memory, snapshot.
//
// Source: Virtual I/O Device (VIRTIO) Version 1.2, chapters 2 "Basic Facilities
// of a Virtio Device", 3 "General Initialization And Device Operation", 4.1
// "Virtio Over PCI Bus" and 6 "Reserved Feature Bits".
package virtio
