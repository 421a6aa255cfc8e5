// Package nodecmd has ringoctl node, pci, usb, driver, task, events and top.
package nodecmd
