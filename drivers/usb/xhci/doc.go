// Package xhci drives USB host controllers with the eXtensible Host Controller Interface. It
// is the usb.Controller: it resets ports, gives devices their addresses, and carries control
// requests, and interrupt and bulk transfers.
//
// Imports allowed: drivers/dma, drivers/pci, drivers/usb, internal/usbdev.
//
// Sources: eXtensible Host Controller Interface for Universal Serial Bus 1.2, chapters 4
// "Operational Model", 5 "Register Interface", 6 "Data Structures" and 7 "xHCI Extended
// Capabilities"; the Linux kernel's drivers/usb/host/pci-quirks.c for the ports of Intel's chip
// sets.
package xhci
