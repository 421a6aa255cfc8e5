// Package xhci is a USB host controller with a tablet plugged in, which gives every system an
// absolute pointer without a driver of ours. The controller has one interrupter, one segment of
// event ring, and the control and interrupt transfers that the tablet needs.
//
// A doorbell is served at once, in a bounded number of TRBs. A ring that is longer than that, is
// not in RAM or overruns the event ring is a host controller error, which only a reset clears.
//
// Imports allowed: devices, devices/pci, memory, snapshot.
//
// Sources: eXtensible Host Controller Interface for Universal Serial Bus 1.2, chapters 4 to 6;
// Universal Serial Bus Specification 2.0, chapter 9; Device Class Definition for Human Interface
// Devices 1.11.
package xhci
