// Package usb enumerates the devices of a USB host controller as they come and go, also behind hubs. A Controller is
// below it (drivers/usb/xhci), and device drivers are above it (drivers/usb/hid, drivers/usb/storage,
// drivers/usb/registry). Devices are untrusted: their descriptors are checked, and every request to them has a timeout.
//
// Imports allowed: internal/usbdev.
//
// Sources: Universal Serial Bus Specification 2.0, chapters 9 "USB Device Framework" and 11
// "Hub Specification"; Universal Serial Bus 3.2 Specification, chapter 10.
package usb
