// Package ram has disks in memory. They complete requests inside Submit and
// allocate nothing for them but frames and their records.
//
//   - Bytes is a disk over a slice;
//   - Sparse takes frames as they are written, and gives them back when their
//     content is discarded. It may lie over a file of the bundle, which it
//     leaves as it is.
//
// Imports allowed: memory, memory/budget, storage/block.
package ram
