// Package layer is what disks have in common that lie over other disks:
//
//   - Job, one request that becomes several below, and Batch, which hands over
//     all that a batch became;
//   - Gate, which says when nobody uses any more what was mapped a moment ago;
//   - Worker, a goroutine for requests that have to wait for something, since
//     Submit never waits. A panic in it fails that disk only.
//
// A disk looks at its mapping inside the gate without a lock. What is mapped
// goes straight to the disk below, and nothing is allocated for it; the rest
// goes to the worker.
//
// Imports allowed: internal/oplock, storage/block.
package layer
