// Package registry lists the USB devices of all controllers, and leases single ones to VMs.
//
// A device is either with the host's driver or leased. Each change of owner is a port reset and a new
// enumeration, after which the device must have the same identity. The host keeps the address, the
// slot and the rings: a guest's data is copied, and its standard requests are filtered.
//
// Imports allowed: drivers/usb, drivers/usb/hid, internal/usbdev, internal/wait, storage/block.
//
// Sources: Universal Serial Bus Specification 2.0 and 3.2, section 9.4 "Standard Device Requests".
package registry
