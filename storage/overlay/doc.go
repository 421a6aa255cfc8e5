// Package overlay makes a read-only disk writable, by keeping the writes in a limited amount of memory. A file system on a
// backup can thereby replay its journal.
//
// The disk below can be taken away and given back, so that a snapshot is open only while somebody reads it. Reads wait
// meanwhile.
//
// Imports allowed: memory/budget, storage/block.
package overlay
