// Package pool divides a disk into thin volumes: each takes space, in extents,
// only where it was written.
//
// What is where is kept in memory and in a journal on the disk, which begins
// with the whole state and goes on with changes. When it is full, the state is
// written to a second area and the journal goes on there. Both areas exist
// twice. docs/internals/storage.md has the format.
//
// The order of writes: the content of new extents, a flush, the journal, a
// flush; and an extent that was given back is used again only when the journal
// that says so is stable. So a power cut at any moment leaves the state before
// a change or the one after it, and nobody reads what was another volume's.
//
// A snapshot is a volume that shares the leaves of its map with another one (leaf.go). Who
// writes to a shared extent takes another in its place.
//
// A journal area always holds the whole state (capacity.go). Deleted volumes can wait in a
// trash, which gives way to everything else (trash.go).
//
// Locks, from the outside: Pool.admin, Disk.change (one volume's map), Pool.allocators,
// Pool.commits (the journal), Pool.mu (the state; never held while the disk works). Reads and
// writes of extents that exist take none of them, nor does the flush of a volume whose map is in
// the journal.
//
// Imports allowed: internal/oplock, memory/budget, storage/block, storage/layer, storage/part.
package pool
