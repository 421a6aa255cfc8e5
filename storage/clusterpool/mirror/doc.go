// Package mirror keeps up to a few copies of a disk, its legs, equal. It does not decide which legs
// are current: its owner attaches them, and is asked before a write is answered without one.
//
//   - A write is copied from the guest once. The bit of its region is made stable in the write-intent
//     bitmap of all legs, it goes to all legs with FUA, and it is answered when all have it. So a leg
//     that loses its write cache has lost nothing, and a flush has nothing to do.
//   - Writes that overlap, and copies between legs, take their turns by a lock of their range.
//   - A read goes to the nearest current leg, and to another if that fails.
//   - Metadata is read from all current legs. A Judge picks the best copy of each block, and the others are
//     rewritten. Copies between legs do the same, so damage on one leg never replaces a sound block.
//   - Legs differ only in marked regions. A leg that was away gets those by Resync. After a crash
//     each of them is equalized before its first read.
//
// A volume with a single leg passes its requests through unchanged, until Track is called.
//
// Imports allowed: internal/oplock, storage/block, storage/burst, storage/layer.
package mirror
