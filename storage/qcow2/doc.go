// Package qcow2 has disk images in QEMU's format, versions 2 and 3, as disks.
//
// It reads all that qemu-img writes, except for features that it refuses by name: encryption,
// internal snapshots, external data files, extended L2 entries, compression other than deflate.
// A [Layout] lets a converter read the last two. Images are untrusted: each offset is checked before
// it is used, and an image can harm only its own user.
//
// The order of writes keeps an image valid wherever the power is cut. First the data, refcounts,
// and new tables that are not referenced yet; a flush; then the refcount table's entries for new
// blocks; a flush; then L2 and L1 entries; a flush. Only after that are released clusters free. At
// worst a cut leaks clusters.
//
// All changes are made by one worker; requests for mapped clusters bypass it without a lock.
//
// Imports allowed: internal/limits, memory/budget, storage/block, storage/layer.
//
// Sources: QEMU, docs/interop/qcow2.txt.
package qcow2
