// Package labeltest writes each format that Ringo knows to a disk, and finds the labels on a disk. It uses the
// formats' own writers and readers.
//
// Imports allowed: storage/block, storage/clusterpool/slab, storage/part, storage/pool, storage/state, storage/swap.
package labeltest
