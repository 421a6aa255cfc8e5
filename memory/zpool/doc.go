// Package zpool keeps compressed pages of guests in frames outside the Go heap.
//
// A page is compressed with LZ4 and becomes an object in a shard of its size class. Each shard is a dense array
// over frames of 4 KiB: the last object moves into the place of one that is freed, so the pool never
// fragments, and handles hide the moves. Equal pages of VMs in one trust group are one object, found by a
// keyed hash and a full comparison. No guest ever maps an object: a fault gets a private copy.
//
// Imports allowed: memory.
package zpool
