// Package dma holds what the devices share that serve queues in guest memory: what they get from
// their machine, and how a queue borrows heap from its VM's budget.
//
// Imports allowed: devices, memory, memory/budget.
package dma
