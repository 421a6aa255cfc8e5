// Package checkpoint stores a snapshot of a VM on a disk, usually a thin volume: its definition,
// its state, its memory and its RAM disks. Memory is written page by page while the VM runs, so a
// page may be written again, and the last write counts.
//
// The header is written last, so a checkpoint without one is incomplete. docs/internals/storage.md
// has the format.
//
// Imports allowed: memory, storage/block, storage/layer, storage/sector512.
package checkpoint
