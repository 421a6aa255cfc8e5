// Package chain copies a volume with its snapshots to another pool, which may be on another node.
//
// The copy is built in the order of the snapshots: it receives the differences from one to the next, and is snapshotted
// each time. Its snapshots therefore share their data as the originals do.
//
// Imports allowed: node/storage, storage/block, storage/pool, storage/relocate.
package chain
