// Package vga is the standard VGA of virtual machines, PCI device 1234:1111: an IBM VGA with the
// Bochs VBE extensions (DISPI) and a linear framebuffer.
//
// Video memory is guest memory, so snapshots and live migration carry it; only the registers are
// device state. Byte n of plane p is at offset 4n+p. The device has no timer and draws nothing by
// itself: a Watcher or a Frame renders, on its caller's goroutine.
//
// Imports allowed: devices, devices/pci, memory, snapshot.
//
// Sources: IBM, "VGA Technical Reference"; QEMU, docs/specs/standard-vga; VESA E-EDID 1.4.
package vga
