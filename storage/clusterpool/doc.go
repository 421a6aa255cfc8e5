// Package clusterpool is a node's use of the cluster pools. It stacks the layers of a volume, and
// carries out what the catalog says about it:
//
//	storage/pool     thin extents and snapshots of one volume
//	storage/crypt    in an encrypted pool (volumekey.go)
//	storage/clusterpool/mirror   its legs and their checksums
//	storage/clusterpool/slab     the slabs of each leg
//	storage/clusterpool/route    the routes to their LUNs
//
// A volume is open for its one owner (owned.go), or for readers on any number of nodes (shared.go).
// Both have its legs as a legSet. The owner takes slabs ahead of its writes (space.go), drops legs that
// fail (stamp.go, monitor.go) and brings them back (repair.go). Volumes that nobody uses get an owner
// for their repair (housekeeping.go) and their scrub (scrub.go).
//
// docs/internals/cluster-pools.md has the promises and the rules that keep them. Package pooltest
// runs nodes without a cluster, for tests.
//
// Imports allowed: internal/background, internal/lazyregexp, internal/limits, internal/oplock, internal/release, internal/wait, memory/budget, storage/block, storage/catalog,
// storage/clusterpool/fenceprobe, storage/layer, storage/clusterpool/mirror, storage/pool, storage/ram,
// storage/clusterpool/route, storage/clusterpool/slab, storage/clusterpool/unlock, storage/crypt, storage/crypt/poolkey,
// storage/crypt/xts, storage/state.
package clusterpool
