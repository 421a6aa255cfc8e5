package sparse

import "bytes"

// blockSize is the unit in which zeroes are looked for. It is the block size of most file systems.
const blockSize = 4096

var zeroBlock [blockSize]byte

// NextRun splits the beginning of p into blocks of zeroes and the blocks of data that follow
// them. p lies at an offset of its file, to which the blocks are aligned.
func NextRun(p []byte, offset uint64) (zeroes int, data []byte) {
	span := func(from int, zero bool) int {
		for from < len(p) {
			n := min(len(p)-from, blockSize-int((offset+uint64(from))%blockSize))
			if bytes.Equal(p[from:from+n], zeroBlock[:n]) != zero {
				break
			}
			from += n
		}
		return from
	}
	zeroes = span(0, true)
	return zeroes, p[zeroes:span(zeroes, false)]
}
