package diskimage

import "bytes"

// VHDFooterSize is the size of the footer with which a VHD ends. Old ones are one byte shorter.
const VHDFooterSize = 512

// Types of a VHD.
const (
	vhdFixed        = 2
	vhdDynamic      = 3
	vhdDifferencing = 4
)

type vhdFooter struct {
	at     uint64 // in the file
	kind   uint32
	size   uint64 // of the disk
	header uint64 // offset of the dynamic header
}

// vhdSumValid checks the checksum at an offset of a structure.
func vhdSumValid(b []byte, at int) bool {
	sum := uint32(0)
	for i, c := range b {
		if i < at || i >= at+4 {
			sum += uint32(c)
		}
	}
	return ^sum == be.Uint32(b[at:])
}

// parseVHDFooter takes the last VHDFooterSize bytes of a file of a length.
func parseVHDFooter(tail []byte, length uint64) (vhdFooter, error) {
	i := bytes.Index(tail, []byte("conectix"))
	if len(tail) != VHDFooterSize || i != 0 && i != 1 {
		return vhdFooter{}, incomplete("the file has %d bytes and does not end with a VHD footer", length)
	}
	b := tail[i:]
	f := vhdFooter{at: length - uint64(len(b)), kind: be.Uint32(b[60:]), size: be.Uint64(b[48:]), header: be.Uint64(b[16:])}
	switch {
	case !vhdSumValid(b, 64):
		return f, corrupt("the checksum of the VHD footer is wrong")
	case f.kind == vhdDifferencing:
		return f, unsupported("it is a differencing VHD image, which needs its parent; merge them with: Convert-VHD FILE disk.vhdx -VHDType Dynamic")
	case f.kind != vhdFixed && f.kind != vhdDynamic:
		return f, corrupt("a VHD image of type %d", f.kind)
	case f.kind == vhdFixed && f.size > f.at:
		return f, incomplete("the fixed VHD has %d bytes of data, and its footer describes %d", f.at, f.size)
	case f.kind == vhdFixed && (f.size < f.at || f.size == 0):
		return f, corrupt("the fixed VHD has %d bytes of data, and its footer describes %d", f.at, f.size)
	}
	return f, nil
}

// FixedVHDSize is the size of the disk with which a fixed VHD begins. It takes the last
// VHDFooterSize bytes of a file that does not begin as a dynamic VHD does.
func FixedVHDSize(tail []byte, length uint64) (uint64, error) {
	f, err := parseVHDFooter(tail, length)
	if err == nil && f.kind != vhdFixed {
		err = corrupt("the dynamic VHD does not begin with a copy of its footer")
	}
	return f.size, err
}

// openVHD reads a fixed or dynamic image of Virtual PC and Hyper-V.
func openVHD(f File) (*Image, error) {
	tail, err := f.read("its VHD footer", f.size-min(f.size, VHDFooterSize), VHDFooterSize)
	if err != nil {
		return nil, err
	}
	footer, err := parseVHDFooter(tail, f.size)
	if err != nil {
		return nil, err
	}
	f.size = footer.at
	if footer.kind == vhdFixed {
		return &Image{Size: footer.size, walk: func(w *walker) error { return w.plain(0, f) }}, nil
	}
	h, err := f.read("its dynamic header", footer.header, 1024)
	if err != nil {
		return nil, err
	}
	table, entries, block := be.Uint64(h[16:]), uint64(be.Uint32(h[28:])), uint64(be.Uint32(h[32:]))
	switch {
	case string(h[:8]) != "cxsparse" || !vhdSumValid(h, 36):
		return nil, corrupt("the signature or checksum of the VHD's dynamic header is wrong")
	case !validBlock(block, sector, 256<<20) || entries < units(footer.size, block):
		return nil, corrupt("%d VHD blocks of %d bytes for a disk of %d", entries, block, footer.size)
	}
	return &Image{Size: footer.size, walk: func(w *walker) error {
		return w.table(f, "its block allocation table", table, units(footer.size, block), 4, func(i uint64, entry []byte) error {
			if n := be.Uint32(entry); n != 0xffff_ffff {
				return vhdBlock(w, f, uint64(n)*sector, i*block, block)
			}
			return nil
		})
	}}, nil
}

// vhdBlock reports the sectors of a block that its bitmap marks as written.
func vhdBlock(w *walker, f File, offset, at, block uint64) error {
	if offset < VHDFooterSize {
		return corrupt("a VHD block lies in the copy of the footer")
	}
	bitmapSize, length := units(block/sector, 8*sector)*sector, w.clamp(at, block)
	s, err := w.claim(f, "a block", offset, bitmapSize+length)
	if err != nil {
		return err
	}
	bitmap, err := s.read("a block", 0, bitmapSize)
	if err != nil {
		return err
	}
	written := func(i uint64) bool { return bitmap[i/8]&(0x80>>(i%8)) != 0 }
	return runs(units(length, sector), written, func(first, count uint64) error {
		from := first * sector
		return w.plain(at+from, File{s.r, s.base + bitmapSize + from, min(count*sector, length-from)})
	})
}
