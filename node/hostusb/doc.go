// Package hostusb assigns the machine's USB devices. A device belongs to a running VM whose definition selects it, or
// else to the node, which uses only disks.
//
// One goroutine assigns the devices, since a disk must be read and checked before a VM gets it. Taking a device from a
// VM is immediate, and waits for neither the guest nor the device.
package hostusb
