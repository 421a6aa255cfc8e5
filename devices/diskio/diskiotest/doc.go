// Package diskiotest has what the tests of emulated disk controllers share: a machine without
// processors, a guest's access to a PCI function, and a disk that stalls or fails when told to.
//
// Imports allowed: devices, devices/clock/clocktest, devices/devtest, devices/diskio, devices/dma,
// devices/pci, memory, memory/memorytest, snapshot, storage/block.
package diskiotest
