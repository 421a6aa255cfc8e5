// Package qcow2 has disk images in QEMU's format, versions 2 and 3, as disks.
//
// It reads all that qemu-img writes but what it refuses by name: encryption,
// internal snapshots, external data files, extended L2 entries, compression
// other than deflate. Images may be hostile: each place that one names is
// checked before it is used, and an image can hurt nobody but its own user.
//
// The order of writes keeps an image valid wherever the power is cut. First
// the data, refcounts, and new tables that nothing names yet; a flush; then
// what names new refcount blocks; a flush; then L2 and L1 entries; a flush.
// Only after that clusters that were given back are free. What a cut leaves
// are at worst clusters that nobody uses.
//
// All changes are made by one worker; what is mapped goes past it without a
// lock.
//
// Imports allowed: memory/budget, storage/block, storage/layer.
//
// Sources: QEMU, docs/interop/qcow2.txt.
package qcow2
