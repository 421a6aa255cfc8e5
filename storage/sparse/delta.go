package sparse

import (
	"encoding/binary"
	"fmt"
	"io"
)

// A delta stream has some ranges of a disk, in ascending order. Each record is a record of a sparse stream, preceded by
// its offset in 8 bytes, big-endian. It ends with an empty record at the size of the disk.
const deltaHeaderSize = 8 + headerSize

// Ranges returns the first range from at on, or a length of 0 after the last one.
type Ranges func(at uint64) (start, length uint64)

// All is the Ranges of a whole disk.
func All(size uint64) Ranges {
	return func(at uint64) (uint64, uint64) { return at, size - min(at, size) }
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
