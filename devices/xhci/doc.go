// Package xhci is a USB host controller with one interrupter and one segment of event ring. It has
// either a tablet, which gives every system an absolute pointer without a driver of ours, or devices of
// the host, with control, bulk and interrupt transfers but no streams.
//
// A doorbell is served at once, in a bounded number of TRBs. A ring that is longer than that, is
// not in RAM or overruns the event ring is a host controller error, which only a reset clears.
//
// Data for the host's devices is copied, so no transfer in flight refers to guest memory, and a pause or a
// reset never waits for a device.
//
// Imports allowed: devices, devices/pci, internal/usbdev, memory, snapshot.
//
// Sources: eXtensible Host Controller Interface for Universal Serial Bus 1.2, chapters 4 to 6;
// Universal Serial Bus Specification 2.0, chapter 9; Device Class Definition for Human Interface
// Devices 1.11.
package xhci
