// Package relocate moves the content of a disk to another one while it is in use.
//
// A Move takes the place of the disk behind a block.Handle, so a disk that is not being moved pays
// nothing. It sends each write to both disks and copies the rest in one pass, so it ends under any
// load. A range lock orders writes against the copy and against each other.
//
// Until Copy has returned, only the source counts, and a failure of the destination ends the move.
// From then on a write or a flush succeeds only on both, so that either disk can be the one that
// is used after a crash. Switch or Cancel leaves the handle with one of them.
//
// Imports allowed: storage/block, storage/layer.
package relocate
