// Package diskio is what drivers of disks have in common. A Disk takes the requests
// of storage/block and makes commands of them, each in a slot of one of its device's
// queues: large requests become several, what the device cannot reach goes through
// pages of the queue, and what finds no slot waits, requests with Priority first. Commands
// without an answer are aborted, then the device is reset, and they are sent again.
//
// A driver gives the queues (Ring) and the device as a whole (Device).
//
// Imports allowed: drivers/dma, drivers/pci, internal/locked, internal/oplock, storage/block, storage/burst.
package diskio
