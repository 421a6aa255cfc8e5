package diskimage

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/zlib"
	"io"
	"math"
	"slices"

	"ringo/internal/limits"
)

const sparseMagic = "KDMV"

// Flags of a sparse extent.
const (
	flagNewlineTest = 1 << 0
	flagZeroedGrain = 1 << 2
	flagCompressed  = 1 << 16
	flagMarkers     = 1 << 17
)

const grainMarkerSize = 12 // the sector on the disk, and the length of the compressed data

// sparseExtent is a hosted sparse extent, which may be stream-optimized. All numbers are bytes.
type sparseExtent struct {
	file                           File
	flags                          uint32
	capacity, grain, perTable      uint64
	directory, overhead            uint64
	descriptorAt, descriptorLength uint64
}

// grainDecoder has the buffers for compressed grains.
type grainDecoder struct {
	input *bufio.Reader
	zlib  io.ReadCloser
	plain []byte
}

func openSparseExtent(f File) (*sparseExtent, error) {
	h, err := f.read("its VMDK header", 0, sector)
	if err != nil {
		return nil, err
	}
	if string(h[:4]) != sparseMagic {
		return nil, corrupt("it does not begin as a sparse VMDK extent")
	}
	if le.Uint64(h[56:]) == math.MaxUint64 { // a stream has the place of its grain directory at its end
		if h, err = vmdkFooter(f); err != nil {
			return nil, err
		}
	}
	// A number that is too large for any file stays so.
	sectors := func(at int) uint64 { return min(le.Uint64(h[at:]), 2*maxSize/sector) * sector }
	s := &sparseExtent{
		file: f, flags: le.Uint32(h[8:]), capacity: sectors(12), grain: sectors(20), descriptorAt: sectors(28), descriptorLength: sectors(36),
		perTable: uint64(le.Uint32(h[44:])), directory: sectors(56), overhead: sectors(64),
	}
	const deflate = 1
	version, algorithm := le.Uint32(h[4:]), le.Uint16(h[77:])
	if algorithm == deflate {
		s.flags |= flagCompressed
	}
	switch {
	case version < 1 || version > 3 || algorithm > deflate || s.flags&(flagCompressed|flagMarkers) == flagCompressed:
		return nil, unsupported("it is a VMDK image of version %d with flags %#x and compression %d; convert it with: qemu-img convert -O qcow2 FILE disk.qcow2", version, s.flags, algorithm)
	case s.flags&flagNewlineTest != 0 && string(h[73:77]) != "\n \r\n":
		return nil, corrupt("the line ends of the VMDK file were changed, as by FTP in text mode")
	case !validBlock(s.grain, sector, 2<<20) || !validBlock(s.perTable, 1, 1<<16) || s.directory == 0:
		return nil, corrupt("VMDK grains of %d bytes, %d in a table, with their directory at byte %d", s.grain, s.perTable, s.directory)
	}
	_, err = f.section("its grain tables", 0, s.overhead)
	return s, err
}

// vmdkFooter returns the header that lies between the footer marker and the end-of-stream marker.
func vmdkFooter(f File) ([]byte, error) {
	const footerMarker = 3
	end, err := f.read("its VMDK footer", f.size-min(f.size, 3*sector), 3*sector)
	if err != nil {
		return nil, err
	}
	if le.Uint64(end[8:]) != footerMarker<<32 || string(end[sector:][:4]) != sparseMagic || le.Uint64(end[2*sector+8:]) != 0 {
		return nil, incomplete("the file has %d bytes and does not end with the footer of a VMDK stream", f.size)
	}
	return end[sector : 2*sector], nil
}

// descriptor returns the embedded descriptor, or an empty one if there is none.
func (s *sparseExtent) descriptor() (*descriptor, error) {
	if s.descriptorAt == 0 {
		return &descriptor{}, nil
	}
	text, err := s.file.read("its descriptor", s.descriptorAt, min(s.descriptorLength, limits.VMDKDescriptor))
	if err != nil {
		return nil, err
	}
	return parseDescriptor(string(text))
}

func (s *sparseExtent) walk(w *walker) error {
	var last struct{ offset, at uint64 } // the compressed grain that lies last in the file
	grains := units(w.size, s.grain)
	err := w.table(s.file, "its grain directory", s.directory, units(grains, s.perTable), 4, func(i uint64, entry []byte) error {
		table := s.offset(entry)
		first := i * s.perTable
		if table == 0 {
			return s.absent(w, entry, first*s.grain, s.perTable*s.grain)
		}
		return w.table(s.file, "a grain table", table, min(s.perTable, grains-first), 4, func(j uint64, entry []byte) error {
			offset, at := s.offset(entry), (first+j)*s.grain
			switch {
			case offset == 0:
				return s.absent(w, entry, at, s.grain)
			case offset < s.overhead:
				return corrupt("a VMDK grain at byte %d, among the headers and tables", offset)
			case s.flags&flagCompressed == 0:
				return w.block(s.file, "a grain", offset, at, s.grain)
			case offset > last.offset:
				last.offset, last.at = offset, at
			}
			if err := w.take(grainMarkerSize); err != nil {
				return err
			}
			need := w.clamp(at, s.grain) // the walk may be in another extent when the grain is opened
			d := &deflated{zlib: true, size: s.grain, claim: w.take, locate: func() (File, error) { return s.compressedGrain(offset, at) }}
			return w.data(at, s.grain, d, func() (io.Reader, error) { return s.inflate(w, offset, at, need) })
		})
	})
	if err == nil && last.offset != 0 {
		_, err = s.compressedGrain(last.offset, last.at)
	}
	return err
}

// absent handles a table entry without an offset. An entry of 0 leaves the range to the parent. Any other entry means
// zeroes.
func (s *sparseExtent) absent(w *walker, entry []byte, at, length uint64) error {
	if le.Uint32(entry) == 0 {
		return nil
	}
	return w.zeroes(at, length)
}

// offset decodes an entry of a table; 0 if there is no data.
func (s *sparseExtent) offset(entry []byte) uint64 {
	n := uint64(le.Uint32(entry))
	if n == 1 && s.flags&flagZeroedGrain != 0 {
		return 0
	}
	return n * sector
}

// compressedGrain gives the data behind the marker of the grain for a byte of the extent.
func (s *sparseExtent) compressedGrain(offset, at uint64) (File, error) {
	marker, err := s.file.read("a compressed grain", offset, grainMarkerSize)
	if err != nil {
		return File{}, err
	}
	first, size := le.Uint64(marker), uint64(le.Uint32(marker[8:]))
	if first != at/sector || size > 2*s.grain {
		return File{}, corrupt("the VMDK grain at byte %d has %d bytes for sector %d, and its table names it for sector %d", offset, size, first, at/sector)
	}
	return s.file.section("a compressed grain", offset+grainMarkerSize, size)
}

// inflate decompresses a grain to its end, where its checksum is. The last may be short.
func (s *sparseExtent) inflate(w *walker, offset, at, need uint64) (io.Reader, error) {
	grain, err := s.compressedGrain(offset, at)
	if err == nil {
		err = w.take(grain.size)
	}
	if err != nil {
		return nil, err
	}
	d := &w.grains
	if d.input == nil {
		d.input = bufio.NewReaderSize(nil, 64<<10)
	}
	d.plain = slices.Grow(d.plain[:0], int(s.grain)+1)[:s.grain+1]
	packed := &errorTrap{r: grain.Reader()}
	d.input.Reset(packed)
	if d.zlib == nil {
		d.zlib, err = zlib.NewReader(d.input)
	} else {
		err = d.zlib.(zlib.Resetter).Reset(d.input, nil)
	}
	n := 0
	for more := 0; err == nil && n < len(d.plain); n += more {
		more, err = d.zlib.Read(d.plain[n:])
	}
	switch {
	case err != nil && err != io.EOF:
		return nil, cmp.Or(packed.err, corrupt("the compressed VMDK grain at byte %d: %v", offset, err))
	case uint64(n) < need || uint64(n) > s.grain:
		return nil, corrupt("the compressed VMDK grain at byte %d does not hold %d bytes", offset, need)
	}
	return bytes.NewReader(d.plain[:n]), nil
}
