// Package sparse moves disk images without their holes.
//
// An [Encoder] turns a file or a disk into a sparse stream, and a [Decoder] turns that back into
// bytes. The stream is a sequence of records, without a header or a trailer:
//
//	8 bytes  a number of zeroes, big-endian
//	4 bytes  the length of the data that follows the zeroes, big-endian
//	         that data
//
// One of the two numbers may be 0. [SkipZeroes] lets the consumer of an io.Reader pass over holes
// without reading them. [WriteDelta] and [ReadDelta] move only some ranges of a disk.
//
// Imports allowed: none.
package sparse
