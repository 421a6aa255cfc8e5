// Package pci finds the machine's PCI devices and gives their drivers what they
// need: registers, interrupts and memory for DMA. docs/internals/drivers.md shows how a
// driver is written over it.
//
// A Slot serves PCI Express hot-plug; docs/internals/disk-hot-plug.md has its rules.
//
// What lies below is a Machine. The image has Host; drivers are tested on plain
// Linux with the one of pcitest.
//
// Imports allowed: drivers/dma, internal/oplock, internal/wait, memory, nucleus, nucleus/reg.
//
// Sources: PCI Local Bus Specification 3.0, chapter 6 "Configuration Space"; PCI
// Express Base Specification 5.0, section 6.7 "PCI Express
// Hot-Plug Support", and chapters 7 "Software Initialization and
// Configuration" and 9 "Single Root I/O Virtualization and Sharing".
package pci
