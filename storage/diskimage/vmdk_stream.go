package diskimage

import (
	"bufio"
	"bytes"
	"compress/zlib"
	"io"
)

// ApplyStream writes a stream-optimized VMDK image to a disk of the given size, which must read as zeroes. It reads the
// image once from start to end, and skips its tables.
func ApplyStream(from io.Reader, size uint64, to Target) error {
	s := &vmdkStream{r: bufio.NewReaderSize(from, 64<<10), size: size}
	err := s.readHeader()
	for end := false; err == nil && !end; {
		end, err = s.next(to)
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return incomplete("the VMDK stream has broken off")
	}
	return err
}

type vmdkStream struct {
	r             *bufio.Reader
	size, grain   uint64
	at            uint64 // the end of the last grain
	room          uint64 // bytes of tables that may still come
	packed, plain []byte
	zlib          io.ReadCloser
}

func (s *vmdkStream) readHeader() error {
	h := make([]byte, sector)
	if _, err := io.ReadFull(s.r, h); err != nil {
		return err
	}
	const streamed = flagCompressed | flagMarkers
	capacity, grain, overhead := le.Uint64(h[12:]), le.Uint64(h[20:]), le.Uint64(h[64:])
	switch {
	case string(h[:4]) != sparseMagic || le.Uint32(h[8:])&streamed != streamed || !validBlock(grain, 8, 2048) || overhead == 0:
		return corrupt("it does not begin as a stream-optimized VMDK image")
	case capacity != s.size/sector:
		return corrupt("the VMDK stream has %d sectors, for a disk of %d", capacity, s.size/sector)
	}
	s.grain, s.room = grain*sector, 16<<20+s.size/256
	s.packed, s.plain = make([]byte, 2*s.grain+sector), make([]byte, s.grain+1)
	return s.skip(overhead - 1)
}

func (s *vmdkStream) skip(sectors uint64) error {
	if sectors > s.room/sector {
		return corrupt("the VMDK stream has more tables than its disk needs")
	}
	s.room -= sectors * sector
	_, err := s.r.Discard(int(sectors * sector))
	return err
}

// next processes one marker and its data, and reports whether it was the end-of-stream marker.
func (s *vmdkStream) next(to Target) (end bool, err error) {
	marker, err := s.r.Peek(sector)
	if err != nil {
		return false, err
	}
	number, length := min(le.Uint64(marker), maxSize/sector), uint64(le.Uint32(marker[8:]))
	if length == 0 { // number counts the sectors of a table or of the footer
		return le.Uint32(marker[12:]) == 0, s.skip(1 + number)
	}
	at := number * sector
	if length > 2*s.grain || at < s.at || at >= s.size || at%s.grain != 0 {
		return false, corrupt("the VMDK stream has a grain of %d bytes for sector %d", length, number)
	}
	packed := s.packed[:units(grainMarkerSize+length, sector)*sector]
	if _, err := io.ReadFull(s.r, packed); err != nil {
		return false, err
	}
	r := bytes.NewReader(packed[grainMarkerSize:])
	if s.zlib == nil {
		s.zlib, err = zlib.NewReader(r)
	} else {
		err = s.zlib.(zlib.Resetter).Reset(r, nil)
	}
	n, need := 0, min(s.grain, s.size-at)
	for more := 0; err == nil && n < len(s.plain); n += more {
		more, err = s.zlib.Read(s.plain[n:])
	}
	if err != io.EOF || uint64(n) < need {
		return false, corrupt("the compressed VMDK grain for sector %d does not hold %d bytes", number, need)
	}
	s.at = at + need
	return false, to.Write(s.plain[:need], at)
}
