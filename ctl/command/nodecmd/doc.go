// Package nodecmd has ringoctl node, pci, driver, task, events and top.
package nodecmd
