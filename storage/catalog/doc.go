// Package catalog is the part of the cluster's replicated state that describes cluster pools: their
// LUNs, the routes by which nodes write to them, and the owners, legs and slabs of volumes. It
// holds what nodes contend for. Extent maps and bitmaps are only on the LUNs.
//
// It does no I/O. A State changes only by Apply and by the events of the cluster, in log order. A
// change may be applied late or twice, so each names what it is based on.
//
// Records are never modified, only replaced, so Snapshot is a shallow copy that any goroutine may
// read. docs/internals/cluster-pools.md has the rules and the reasons.
//
// Imports allowed: none.
package catalog
