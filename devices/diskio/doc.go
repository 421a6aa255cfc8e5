// Package diskio carries the commands of an emulated disk controller to a block.Disk and back. A
// Model knows the controller's registers and formats; an Engine and its Queues do the rest: data
// stays in pinned guest memory, nothing is allocated for a command, work is done in bounded turns,
// and unfinished commands are kept over a pause, saved, and started again.
//
// A command is fetched, prepared and submitted in a turn, on a thread that works for this guest
// alone. It is posted on any thread, which neither waits for a turn nor faults guest memory in.
//
// Locks, in their order: Queue.serving, held during a turn; Queue.mu, held while the Model posts;
// the Model's own, under which nobody faults guest memory in or calls a Queue, except for Later
// and Busy.
//
// Imports allowed: devices, devices/diskerror, devices/dma, memory, snapshot, storage/block, storage/burst.
package diskio
