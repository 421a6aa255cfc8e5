// Package pool divides a disk into thin-provisioned volumes: each takes space, in extents, only
// where it was written.
//
// The extent maps are kept in memory and in a journal on the disk, which begins with the whole
// state and continues with changes. When it is full, the state is written to a second area and the
// journal continues there. Both areas are mirrored. docs/internals/pool.md has the format.
//
// The order of writes: the content of new extents, a flush, the journal, a flush; and a freed
// extent is reused only when the journal that frees it is stable. So a power cut at any moment
// leaves the state before a change or the one after it, and no volume reads another volume's old
// data.
//
// A snapshot is a volume that shares the leaves of its map with another one (leaf.go). A write to a
// shared extent allocates a new one (copy-on-write), of which it may fill only a part (partial.go,
// merge.go, mergedown.go).
//
// A journal area always holds the whole state (capacity.go), which limits the number of volumes (limit.go).
// Deleted volumes can wait in a trash, which is evicted whenever its space is needed (trash.go).
//
// An elastic pool lies on a disk that grows (groups.go, grow.go). It writes its journal with FUA,
// which saves the second flush. It can have a base (base.go), give the end of its disk back
// (compact.go), and be handed over to another node (freeze.go, follow.go).
//
// Pool lists the parts that do these jobs.
//
// Locks, outermost first: Pool.admin, Disk.change (a range of one volume's map), the allocator,
// merger.mu, merger.filling, committer.mu (the journal), metadata.mu (the state; never held during
// I/O). Reads and writes of mapped extents take none of them, nor does the flush of a volume whose map
// is in the journal.
//
// Imports allowed: internal/lazyregexp, internal/limits, internal/locked, internal/oplock, internal/panics, memory/budget,
// storage/block, storage/layer, storage/part, storage/sector512, storage/sparse.
package pool
