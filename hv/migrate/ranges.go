package migrate

import (
	"encoding/binary"
	"fmt"

	"ringo/memory"
)

const rangeBytes = 16

func encodeRanges(list []memory.Range) []byte {
	p := make([]byte, 0, len(list)*rangeBytes)
	for _, r := range list {
		p = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(p, uint64(r.GPA)), r.Size)
	}
	return p
}

// decodeRanges takes ranges of whole pages, each of at most maxChunk bytes.
func decodeRanges(p []byte) ([]memory.Range, error) {
	if len(p)%rangeBytes != 0 {
		return nil, fmt.Errorf("%w: ranges in %d bytes", ErrProtocol, len(p))
	}
	list := make([]memory.Range, 0, len(p)/rangeBytes)
	for ; len(p) > 0; p = p[rangeBytes:] {
		at, n := binary.LittleEndian.Uint64(p), binary.LittleEndian.Uint64(p[8:])
		if (at|n)%uint64(memory.Page4K) != 0 || n == 0 || n > maxChunk {
			return nil, fmt.Errorf("%w: a range of %d bytes at %#x", ErrProtocol, n, at)
		}
		list = append(list, memory.Range{GPA: memory.GPA(at), Size: n})
	}
	return list, nil
}

func sizeOf(list []memory.Range) (n uint64) {
	for _, r := range list {
		n += r.Size
	}
	return n
}

// eachRange calls f with each range and its part of p, which holds them one after the other.
func eachRange(list []memory.Range, p []byte, f func(memory.GPA, []byte) error) error {
	for _, r := range list {
		if err := f(r.GPA, p[:r.Size]); err != nil {
			return err
		}
		p = p[r.Size:]
	}
	return nil
}
