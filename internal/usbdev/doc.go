// Package usbdev is the contract between the host's USB devices and the VMs to which they are
// assigned. drivers/usb/registry implements Device, node/hostusb implements Assignment, and
// devices/xhci shows them to a guest.
//
// Imports allowed: none.
package usbdev
