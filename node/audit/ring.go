package audit

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// A block, little-endian:
//
//	0   RINGOAUD
//	8   CRC-32C of bytes 12 to the end of the content
//	12  version: 1
//	16  number of its first entry
//	24  length of the content
//	32  content: entries in JSON, each on a line
const (
	blockSize  = 4096
	headerSize = 32
	maxContent = blockSize - headerSize
	magic      = "RINGOAUD"
	version    = 1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// block has consecutive entries. The zero value has none.
type block struct {
	first uint64
	lines []byte // never changed in place
}

// end is the number of the entry after its last.
func (b block) end() uint64 { return b.first + uint64(bytes.Count(b.lines, []byte{'\n'})) }

func (b block) encode() []byte {
	p := make([]byte, blockSize)
	copy(p, magic)
	binary.LittleEndian.PutUint32(p[12:], version)
	binary.LittleEndian.PutUint64(p[16:], b.first)
	binary.LittleEndian.PutUint32(p[24:], uint32(len(b.lines)))
	copy(p[headerSize:], b.lines)
	binary.LittleEndian.PutUint32(p[8:], crc32.Checksum(p[12:headerSize+len(b.lines)], castagnoli))
	return p
}

// decode returns the zero block for anything else than a whole one.
func decode(p []byte) block {
	n := int(binary.LittleEndian.Uint32(p[24:]))
	if string(p[:len(magic)]) != magic || binary.LittleEndian.Uint32(p[12:]) != version || n > maxContent ||
		binary.LittleEndian.Uint32(p[8:]) != crc32.Checksum(p[12:headerSize+n], castagnoli) {
		return block{}
	}
	return block{binary.LittleEndian.Uint64(p[16:]), bytes.Clone(p[headerSize : headerSize+n])}
}

// ring decides where entries go. The block that is being filled is written to two places in turn, so
// a torn write loses no entry that was stored before.
type ring struct {
	blocks []block
	ends   []uint64 // of each block
	next   uint64   // number of the next entry
	open   int      // the newest copy of the block that is being filled
	spare  int      // where its next copy goes
}

// newRing goes on behind the entries in some blocks, of which there are at least two.
func newRing(blocks []block) *ring {
	r := &ring{blocks: blocks, ends: make([]uint64, len(blocks))}
	for i, b := range blocks {
		if r.ends[i] = b.end(); r.ends[i] > r.next {
			r.next, r.open = r.ends[i], i
		}
	}
	r.spare = r.oldest()
	for i, b := range blocks {
		if i != r.open && b.first == blocks[r.open].first {
			r.spare = i
		}
	}
	return r
}

// oldest is the place of the oldest block beside the open one.
func (r *ring) oldest() int {
	at := (r.open + 1) % len(r.blocks)
	for i, end := range r.ends {
		if i != r.open && end < r.ends[at] {
			at = i
		}
	}
	return at
}

// add takes the first of some lines and as many more as fit into one block. It gives how many that
// are, and the place of the block, which is to be written.
func (r *ring) add(lines [][]byte) (n, place int) {
	b := r.blocks[r.open]
	full := len(b.lines)+len(lines[0]) > maxContent
	if full || len(b.lines) == 0 {
		b = block{first: r.next}
	}
	b.lines = bytes.Clone(b.lines)
	for ; n < len(lines) && len(b.lines)+len(lines[n]) <= maxContent; n++ {
		b.lines = append(b.lines, lines[n]...)
	}
	r.next += uint64(n)
	r.open, r.spare = r.spare, r.open
	r.blocks[r.open], r.ends[r.open] = b, r.next
	if full {
		r.spare = r.oldest()
	}
	return n, r.open
}
