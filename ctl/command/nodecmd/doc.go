// Package nodecmd implements ringoctl node, pci, usb, driver, task, events and
// top.
package nodecmd
