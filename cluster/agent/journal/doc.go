// Package journal stores a node's Raft state on a disk: its ID, its vote and its log.
//
// A write is atomic across power cuts, and durable when Append returns. A journal that has lost
// durable data is refused: the node must then rejoin, since it no longer knows its vote.
//
// The disk has:
//
//   - units 0 and 1, of 4096 bytes: marks: records without content, with the generation of the current half; the
//     newer mark is used
//   - two halves of equal size, in whole units: records, each from the beginning of a unit; the half of generation
//     g is number g mod 2
//
// A record is little-endian. By offset:
//
//	 0  "RINGOLOG"
//	 8  CRC-32C of bytes 12 to the end of the content
//	12  version: 1
//	16  generation of the half
//	24  number of the record in it, from 0
//	32  length of the content
//	40  a random number of this journal
//	48  content: one write or more, in varints, as "encode.go" has them
//
// Record 0 of a half holds the whole state, and the others hold changes. When a half is full, the other takes over
// once its record 0 is stable. A damaged last record was never stable, and is ignored. One before a valid record
// invalidates the journal.
package journal
