// Package mirror keeps up to a few copies of a disk, its legs, equal. It does not decide which legs
// are current: its owner attaches them, and is asked before a write is answered without one.
//
//   - A write is copied from the guest once. The bit of its region is made stable in the write-intent
//     bitmap of all legs, it goes to all legs with FUA, and it is answered when all have it. So a leg
//     that loses its write cache has lost nothing, and a flush has nothing to do.
//   - Writes that overlap, and copies between legs, are serialized by a range lock.
//   - A read goes to the nearest current leg, and to another if that fails.
//   - Metadata is read from all current legs. A Judge picks the best copy of each block, and the others are
//     rewritten. Copies between legs do the same, so damage on one leg never replaces a sound block.
//   - Legs differ only in marked regions. A leg that was away gets those by Resync. After a crash
//     each of them is equalized before its first read.
//
// A mirror with checksums (segments.go) verifies all data that it reads or copies (verify.go). On a mismatch it reads
// all legs, takes a copy that matches, and repairs the others (reconcile.go). The checksums of new writes are stored
// later, and their regions stay marked until then; after a crash they are computed anew there.
//
// A volume with a single leg and without checksums passes its requests through unchanged, until Track is called.
//
// Locks, outermost first: a region that is equalized, a range, the quota of buffers, a segment, the bitmap.
//
// Imports allowed: internal/oplock, memory/budget, storage/block, storage/burst, storage/clusterpool/checksum, storage/layer.
package mirror
