// Package layer has the common parts of disks that are stacked on other disks:
//
//   - Job, one request that becomes several below, and Batch, which submits the parts of many jobs
//     together;
//   - Gate, which waits for the users of an old mapping, as an RCU grace period does;
//   - Stream, which writes bulk data at a disk's sequential rate;
//   - RangeLock, which orders operations on overlapping ranges;
//   - Worker, a goroutine for requests that have to wait, since Submit never does. A panic in it
//     fails that disk only.
//
// A disk reads its mapping inside the gate without a lock. Mapped requests go straight to the disk
// below, without allocation; the others go to the worker.
//
// Imports allowed: internal/oplock, internal/panics, storage/block, storage/burst.
package layer
