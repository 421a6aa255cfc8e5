// Package checkpoint keeps what a VM was on a disk, as a rule a thin volume: its
// definition, its state, its memory and the disks that lay in memory. Memory is written
// page by page while the VM runs, so a page may come again, and the last one counts.
//
// The header is written last. What has none was not finished. docs/internals/storage.md has the
// format.
//
// Imports allowed: memory, storage/block.
package checkpoint
