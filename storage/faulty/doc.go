// Package faulty injects disk faults, for tests of the layers above a disk.
//
// Injector wraps any disk, and counts, delays, holds and fails its requests.
//
// Disk is a disk in memory with a volatile cache, whose behaviour follows from a seed:
//
//   - It fails requests, and completes them late and out of order, if it is told to.
//   - The power is cut at a given write. Each write since the last flush is then on the disk in
//     whole, in part or not at all; a sector is never torn.
//
// Imports allowed: storage/block.
package faulty
