// Package journal stores a node's Raft state on a disk: its ID, its vote and its log.
// docs/internals/cluster-formats.md has the format.
//
// A write is atomic across power cuts, and durable when Append returns. A journal that has lost durable data is
// refused: the node must then rejoin, since it no longer knows its vote.
//
// The disk has two marks and two halves. The newer mark names the current half. Record 0 of a half holds the whole
// state, and the others hold changes. When a half is full, the other takes over once its record 0 is stable. A
// damaged last record was never stable, and is ignored. One before a valid record invalidates the journal.
package journal
