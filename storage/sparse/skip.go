package sparse

import "io"

// Skipper is a reader that knows of runs of zeroes in what it yields.
type Skipper interface {
	// SkipZeroes passes over zeroes at the current position and returns how many: a multiple
	// of unit, which may be 0 although zeroes follow. An error is left to the next Read.
	SkipZeroes(unit uint64) uint64
}

// Mapped is an io.ReaderAt that knows its holes.
type Mapped interface {
	// NextData returns the next range that may hold data, as block.Disk.NextData does.
	NextData(at uint64) (start, length uint64)
}

// SkipZeroes skips zeroes if r is a Skipper, or an io.SectionReader of a Mapped that is at a hole. It skips nothing in
// any other reader.
func SkipZeroes(r io.Reader, unit uint64) uint64 {
	switch r := r.(type) {
	case Skipper:
		return r.SkipZeroes(unit)
	case *io.SectionReader:
		return skipHole(r, unit)
	}
	return 0
}

func skipHole(r *io.SectionReader, unit uint64) uint64 {
	outer, base, size := r.Outer()
	m, ok := outer.(Mapped)
	if !ok {
		return 0
	}
	position, _ := r.Seek(0, io.SeekCurrent) // only a negative position fails
	at := uint64(base + position)
	start, _ := m.NextData(at)
	n := (max(at, min(start, uint64(base+size))) - at) / unit * unit
	_, _ = r.Seek(int64(n), io.SeekCurrent)
	return n
}
