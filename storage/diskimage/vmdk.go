package diskimage

import "fmt"

// openVMDK reads an image of VMware that is one sparse extent, or an archive that Pack has made.
func openVMDK(f File) (*Image, error) {
	magic, err := f.read("its VMDK header", 0, 4)
	if err != nil {
		return nil, err
	}
	if string(magic) != sparseMagic {
		return openPacked(f)
	}
	s, err := openSparseExtent(f)
	if err != nil {
		return nil, err
	}
	embedded, err := s.descriptor()
	if err != nil {
		return nil, err
	}
	d := embedded.extents
	if len(d) > 1 || len(d) == 0 && s.flags&flagCompressed == 0 { // a stream is never split
		return nil, unsupported("it is one extent of a split VMDK image; give its descriptor, the small .vmdk file, with all extents beside it")
	}
	if len(d) == 1 && d[0].size > s.capacity {
		return nil, corrupt("the VMDK descriptor has a disk of %d bytes, and the header one of %d", d[0].size, s.capacity)
	}
	return embedded.describe(&Image{Size: s.capacity, walk: s.walk}), nil
}

// openPacked reads a descriptor and its extents.
func openPacked(f File) (*Image, error) {
	archive, err := ReadArchive(f)
	if err != nil {
		return nil, err
	}
	d, err := readExtents(archive[0].File)
	if err != nil {
		return nil, err
	}
	return joinExtents(d, archive[1:].ByName())
}

// joinExtents makes an image of the extents of a descriptor.
func joinExtents(d []vmdkExtent, files map[string]File) (*Image, error) {
	m := &Image{flat: true}
	for _, e := range d {
		m.flat = m.flat && !e.kind.sparse()
		m.Size += e.size
		if m.Size > maxSize {
			return nil, corrupt("the VMDK extents have more than %d bytes", uint64(maxSize))
		}
	}
	m.walk = func(w *walker) error {
		for _, e := range d {
			w.size = e.size
			if err := e.walk(w, files); err != nil {
				return fmt.Errorf("extent %q: %w", e.name, err)
			}
			w.base += e.size
		}
		return nil
	}
	return m, nil
}

func (e *vmdkExtent) walk(w *walker, files map[string]File) error {
	if e.kind == extentZero {
		return w.zeroes(0, e.size)
	}
	f, ok := files[e.name]
	if !ok {
		return incomplete("the descriptor names this file, and it is missing")
	}
	switch e.kind {
	case extentFlat:
		return w.block(f, "its data", e.offset, 0, e.size)
	case extentVMFSSparse:
		return walkVMFSSparse(w, f)
	case extentSESparse:
		return walkSESparse(w, f)
	}
	s, err := openSparseExtent(f)
	if err != nil {
		return err
	}
	if s.capacity < e.size {
		return corrupt("it has %d bytes, and the descriptor says %d", s.capacity, e.size)
	}
	return s.walk(w)
}
