// Package journal keeps what a node must not forget of its cluster on a disk: its ID, its
// votes and its log. docs/internals/cluster.md has the format.
//
// A write is there as a whole or not at all, wherever the power is cut, and is safe when
// Append returns. A journal that has lost something which was safe once is refused: the
// node must then join anew, for it does not know any more whom it has voted for.
//
// Imports allowed: internal/oplock, cluster/core, storage/block.
package journal
