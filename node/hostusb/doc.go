// Package hostusb decides who has each USB device of the machine: a running VM whose definition selects
// it, or else the node, for which it is a disk or nothing.
//
// One goroutine hands devices out, since it reads a disk before a VM gets it. Taking a device from a VM
// is immediate, and needs neither the guest nor the device.
package hostusb
