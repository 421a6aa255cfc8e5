package diskimage

import "encoding/binary"

var le, be = binary.LittleEndian, binary.BigEndian

// openVDI reads a dynamic or fixed image of VirtualBox.
func openVDI(f File) (*Image, error) {
	const (
		version11                       = 0x0001_0001
		dynamic, fixed, undo, different = 1, 2, 3, 4
		discarded                       = 0xffff_fffe // and above: the block reads as zeroes
	)
	h, err := f.read("its VDI header", 0, 456)
	if err != nil {
		return nil, err
	}
	field := func(at int) uint64 { return uint64(le.Uint32(h[at:])) }
	version := field(68)
	kind := field(76)
	table := field(340)
	data := field(344)
	size := le.Uint64(h[368:])
	block := field(376)
	extra := field(380)
	blocks := field(384)
	allocated := field(388)
	switch {
	case version != version11:
		return nil, unsupported("it is a VDI image of version %d.%d; make one of version 1.1 with: VBoxManage clonemedium FILE disk.vdi", version>>16, version&0xffff)
	case kind == undo || kind == different:
		return nil, unsupported("it is a differencing VDI image, which needs its parent; merge them with: VBoxManage clonemedium FILE disk.vdi")
	case kind != dynamic && kind != fixed:
		return nil, corrupt("a VDI image of type %d", kind)
	case !validBlock(block, sector, 1<<30) || extra > 1<<30 || blocks < units(size, block):
		return nil, corrupt("%d VDI blocks of %d+%d bytes for a disk of %d", blocks, block, extra, size)
	case data < table+4*blocks:
		return nil, corrupt("the VDI block map at byte %d reaches into the data at %d", table, data)
	}
	return &Image{Size: size, walk: func(w *walker) error {
		return w.table(f, "its block map", table, units(size, block), 4, func(i uint64, entry []byte) error {
			n := uint64(le.Uint32(entry))
			if n >= discarded {
				return nil
			}
			if n >= allocated {
				return corrupt("the VDI block map names block %d of %d", n, allocated)
			}
			return w.block(f, "a block", data+n*(extra+block)+extra, i*block, block)
		})
	}}, nil
}
