// Package usb finds the devices at a USB host controller, those behind hubs too, as they
// come and go. A Controller is below it (drivers/usb/xhci), and drivers of devices are above
// (drivers/usb/hid, drivers/usb/storage, drivers/usb/registry). Devices are taken for hostile: what they say of themselves is checked,
// and whatever is asked of them ends in time.
//
// Imports allowed: internal/usbdev.
//
// Sources: Universal Serial Bus Specification 2.0, chapters 9 "USB Device Framework" and 11
// "Hub Specification"; Universal Serial Bus 3.2 Specification, chapter 10.
package usb
