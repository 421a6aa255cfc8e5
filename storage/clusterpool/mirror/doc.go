// Package mirror keeps up to a few copies of a disk, its legs, equal. It does not decide which legs
// are current: its owner attaches them, and is asked before a write is answered without one.
//
//   - A write is copied from the guest once. The mark of its region is made stable in the write-intent bitmap of all
//     legs, it goes to all legs, and it is answered when all have it. It has FUA only if the guest has asked for that.
//   - A flush goes to all legs (flush.go). A leg that fails a write or a flush is dropped.
//   - A mark is cleared only after a flush (sweep.go). So every unflushed write lies in a marked region.
//   - Writes that overlap, and copies between legs, are serialized by a range lock.
//   - A read goes to the nearest current leg, and to another if that fails.
//   - Metadata is read from all current legs. A Judge picks the best copy of each block, and the others are
//     rewritten. Copies between legs do the same, so damage on one leg never replaces a sound block.
//   - Legs differ only in marked regions. A leg that was away gets those by Resync. After a crash the active ones among
//     them (bitmap.go) are equalized before their first read.
//
// A leg must not lose an answered write while the mirror is open, unless its next flush fails. Package route sees to
// that.
//
// A mirror with checksums (segments.go) verifies all data that it reads or copies (verify.go). On a mismatch it reads
// all legs, takes a copy that matches, and repairs the others (reconcile.go). The checksums of new writes are stored
// later, and their regions stay active until then; after a crash they are computed anew there.
//
// A volume with a single leg and without checksums passes its requests through unchanged, until Track is called.
//
// Locks, outermost first: a sweep, a region that is equalized, a range, the quota of buffers, a segment, the bitmap.
//
// Imports allowed: internal/oplock, memory/budget, storage/block, storage/burst, storage/clusterpool/checksum, storage/layer.
package mirror
