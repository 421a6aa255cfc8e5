package logstore

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"time"

	"ringo/internal/limits"
	"ringo/node/log"
)

const (
	blockSize  = 4096
	magic      = "RINGOMSG"
	version    = 1
	headerSize = 40
	recordSize = 24
	maxText    = blockSize - headerSize - recordSize
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type header struct {
	Magic   [8]byte
	Sum     uint32 // of the rest of the block
	Version uint8
	Closed  bool // the boot has ended with a clean shutdown
	Count   uint16
	Boot    uint64
	Number  uint64 // identifies the block: the Serial of its first version
	Serial  uint64 // counts all writes, from 1
}

// record precedes the text of an entry.
type record struct {
	Seq     uint64
	Time    int64 // in Unix microseconds
	Repeats uint32
	Length  uint16
	Level   log.Level
	Audit   bool
}

// logBlock has at least one entry, all of one boot.
type logBlock struct {
	header
	entries []log.Entry
}

// fill appends the entries that fit, and returns how many.
func (b *logBlock) fill(entries []log.Entry) int {
	free := blockSize - headerSize
	for _, e := range b.entries {
		free -= recordSize + len(e.Text)
	}
	for i, e := range entries {
		e.Text = limits.Cut(e.Text, maxText)
		free -= recordSize + len(e.Text)
		if free < 0 {
			return i
		}
		b.entries = append(b.entries, e)
	}
	return len(entries)
}

func (b *logBlock) encode() []byte {
	h := b.header
	h.Magic, h.Version, h.Count = [8]byte([]byte(magic)), version, uint16(len(b.entries))
	p, _ := binary.Append(make([]byte, 0, blockSize), binary.LittleEndian, h) // these types have fixed sizes
	for _, e := range b.entries {
		p, _ = binary.Append(p, binary.LittleEndian, record{e.Seq, e.Time.UnixMicro(), uint32(min(e.Repeats, math.MaxInt32)), uint16(len(e.Text)), e.Level, e.Audit})
		p = append(p, e.Text...)
	}
	p = p[:blockSize]
	binary.LittleEndian.PutUint32(p[8:], crc32.Checksum(p[12:], castagnoli))
	return p
}

// decode returns nil for anything but a valid block.
func decode(p []byte) *logBlock {
	b := &logBlock{}
	if _, err := binary.Decode(p, binary.LittleEndian, &b.header); err != nil || string(b.Magic[:]) != magic ||
		b.Version != version || b.Count == 0 || b.Sum != crc32.Checksum(p[12:], castagnoli) {
		return nil
	}
	for p = p[headerSize:]; len(b.entries) < int(b.Count); {
		var r record
		if _, err := binary.Decode(p, binary.LittleEndian, &r); err != nil || int(r.Length) > len(p)-recordSize || r.Level > log.LevelError {
			return nil
		}
		text := p[recordSize:][:r.Length]
		b.entries = append(b.entries, log.Entry{Seq: r.Seq, Time: time.UnixMicro(r.Time), Level: r.Level, Text: log.Printable(string(text)), Repeats: int(r.Repeats), Audit: r.Audit})
		p = p[recordSize+len(text):]
	}
	return b
}

// newest returns the newest valid version of the block at an offset, among the copies of a mirror; nil if there is
// none.
func newest(copies [][]byte, offset int) (best *logBlock) {
	for _, p := range copies {
		if b := decode(p[offset:][:blockSize]); b != nil && (best == nil || b.Serial > best.Serial) {
			best = b
		}
	}
	return best
}
