package sparse

import (
	"encoding/binary"
	"fmt"
	"io"
)

// A delta stream has some ranges of a disk, in ascending order. Its records are those of a sparse
// stream, each behind its offset in 8 bytes, big-endian. It ends with an empty record at the size of
// the disk.
const deltaHeaderSize = 8 + headerSize

// Ranges returns the first range from at on, or a length of 0 after the last one.
type Ranges func(at uint64) (start, length uint64)

// All is the Ranges of a whole disk.
func All(size uint64) Ranges {
	return func(at uint64) (uint64, uint64) { return at, size - min(at, size) }
}

// WriteDelta writes the ranges of a disk from an offset on. It does not read the holes of a Mapped.
func WriteDelta(w io.Writer, disk io.ReaderAt, from, size uint64, next Ranges) error {
	record := func(at, zeroes uint64, data []byte) error {
		header := binary.BigEndian.AppendUint64(make([]byte, 0, deltaHeaderSize), at)
		header = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(header, zeroes), uint32(len(data)))
		_, err := w.Write(header)
		if err == nil && len(data) > 0 {
			_, err = w.Write(data)
		}
		return err
	}
	buf := make([]byte, readSize)
	for at, length := next(from); length > 0; at, length = next(at) {
		e := Encoder{file: disk, at: at, end: at + length}
		for e.at < e.end {
			if e.at >= e.dataEnd {
				if hole := e.findData(); hole > 0 {
					if err := record(e.at, hole, nil); err != nil {
						return err
					}
					e.at += hole
					continue
				}
			}
			p := buf[:min(readSize, e.dataEnd-e.at)]
			if n, err := disk.ReadAt(p, int64(e.at)); n < len(p) {
				return fmt.Errorf("read at %d: %w", e.at, err)
			}
			for len(p) > 0 {
				zeroes, data := NextRun(p, e.at)
				if err := record(e.at, uint64(zeroes), data); err != nil {
					return err
				}
				p, e.at = p[zeroes+len(data):], e.at+uint64(zeroes+len(data))
			}
		}
		at = e.end
	}
	return record(size, 0, nil)
}

// ReadDelta passes each record of a delta stream to write: zeroes from an offset on, and then data.
// A stream without its end gives io.ErrUnexpectedEOF.
func ReadDelta(r io.Reader, from, size uint64, write func(at, zeroes uint64, data []byte) error) error {
	buf := make([]byte, readSize)
	fill := func(p []byte) error {
		_, err := io.ReadFull(r, p)
		if err == io.EOF {
			return io.ErrUnexpectedEOF
		}
		return err
	}
	for {
		if err := fill(buf[:deltaHeaderSize]); err != nil {
			return err
		}
		at, zeroes, n := binary.BigEndian.Uint64(buf), binary.BigEndian.Uint64(buf[8:]), uint64(binary.BigEndian.Uint32(buf[16:]))
		empty := zeroes == 0 && n == 0
		if empty && at == size {
			return nil
		}
		if empty || at < from || at > size || zeroes > size-at || n > min(size-at-zeroes, readSize) {
			return fmt.Errorf("%w: it has %d zeroes and %d bytes of data at %d, and the range from %d to %d is left", ErrRecord, zeroes, n, at, from, size)
		}
		if err := fill(buf[:n]); err != nil {
			return err
		}
		if err := write(at, zeroes, buf[:n]); err != nil {
			return err
		}
		from = at + zeroes + n
	}
}
