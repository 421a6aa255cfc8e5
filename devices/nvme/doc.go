// Package nvme is an NVM Express controller with one namespace, over any block.Disk. Each submission queue is a queue
// of diskio.
//
// Lock order: Controller.switching, held while the controller is enabled or disabled; the locks of the diskio queues,
// the admin queue's first; Controller.mu; completionQueue.mu; Controller.pinMu.
//
// Imports allowed: devices, devices/diskio, devices/dma, devices/pci, memory, snapshot,
// storage/block.
//
// Source: NVM Express Base Specification, Revision 1.4.
package nvme
