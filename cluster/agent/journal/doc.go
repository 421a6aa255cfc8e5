// Package journal stores a node's Raft state on a disk: its ID, its vote and its log.
// docs/internals/cluster.md has the format.
//
// A write is atomic across power cuts, and durable when Append returns. A journal that has lost
// durable data is refused: the node must then rejoin, since it no longer knows its vote.
package journal
