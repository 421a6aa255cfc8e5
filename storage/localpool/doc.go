// Package localpool is a pool on the disks of one server. It runs a clusterpool.Manager in which each disk is a
// domain, and gives it a catalog.Log without a cluster: each disk has the whole catalog in its head, as a copy of
// a state.Mirror.
//
// A disk that misses a change of the catalog gets no further request until it has caught up. So each disk's
// data always fits its own catalog, and the pool opens from any of them. docs/internals/local-pools.md has the rules.
//
// Imports allowed: internal/locked, internal/oplock, internal/wait, storage/block, storage/catalog, storage/clusterpool,
// storage/clusterpool/route, storage/clusterpool/slab, storage/part, storage/sector512, storage/state.
package localpool
