// Package virtiotest is a guest for tests of virtio devices: memory, memory/memorytest, a PCI bus,
// and a driver that finds the device there as a kernel does, and speaks both
// queue formats.
//
// Imports allowed: devices, devices/clock/clocktest, devices/dma, devices/pci, devices/virtio, memory, memory/memorytest.
package virtiotest
