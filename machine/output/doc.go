// Package output implements output commit for a fault-tolerant VM. A Gate lies between the devices
// and their backends, and holds what the guest emits until every secondary has acknowledged a later
// checkpoint. Without a secondary, requests and frames pass through unchanged.
//
// Each checkpoint ends an epoch. Frames and agent output are copied when the guest emits them. A disk
// write stays an unfinished request of its device, and is copied at the checkpoint; the secondary
// repeats it after a takeover. Writes get FUA, since a volatile cache is lost with the node, and the
// guest would not know.
//
// Imports allowed: network/ether, storage/block.
//
// Source: Cully and others, "Remus: High Availability via Asynchronous Virtual Machine Replication",
// NSDI 2008.
package output
