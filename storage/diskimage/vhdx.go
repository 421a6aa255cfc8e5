package diskimage

import (
	"bytes"
	"fmt"
	"hash/crc32"
)

// GUIDs of regions and metadata items.
const (
	vhdxBAT            = "2DC27766-F623-4200-9D64-115E9BFD4A08"
	vhdxMetadata       = "8B7CA206-4790-4B9A-B8FE-575F050F886E"
	vhdxParameters     = "CAA16737-FA36-4D43-B3B6-33F0AA44E76B"
	vhdxDiskSize       = "2FA54224-CD1B-4876-B211-5DBED83BF4B8"
	vhdxDiskID         = "BECA12AB-B2E6-4523-93EF-C309E000C746"
	vhdxLogicalSector  = "8141BF1D-A96F-4709-BA47-F233A8FAAB5F"
	vhdxPhysicalSector = "CDA348C7-445D-4471-9CC9-E9885251C556"
	vhdxParentLocator  = "A8D35F2D-B30B-454D-ABF7-D3D84834AB0C"
)

const (
	vhdxTableSize  = 64 << 10 // of the region table and the metadata table
	vhdxMaxEntries = 2047     // of both
	vhdxAlignment  = 1 << 20  // of regions and blocks
)

// States of a block. Those from 1 to vhdxUnmapped read as zeroes.
const (
	vhdxNotPresent  = 0
	vhdxUnmapped    = 3
	vhdxOldUnmapped = 5
	vhdxPresent     = 6
	vhdxPartial     = 7
)

func guid(b []byte) string {
	return fmt.Sprintf("%08X-%04X-%04X-%X-%X", le.Uint32(b), le.Uint16(b[4:]), le.Uint16(b[6:]), b[8:10], b[10:16])
}

// openVHDX reads an image of Hyper-V.
func openVHDX(f File) (*Image, error) {
	id, err := readVHDXHeader(f)
	if err != nil {
		return nil, err
	}
	bat, metadata, err := vhdxRegions(f)
	if err != nil {
		return nil, err
	}
	items, locator, err := vhdxItems(metadata)
	if err != nil {
		return nil, err
	}
	const hasParent = 1 << 33
	block, size, logical := items[vhdxParameters]&0xffff_ffff, items[vhdxDiskSize], items[vhdxLogicalSector]
	if !validBlock(block, 1<<20, 256<<20) || logical != 512 && logical != 4096 || size == 0 || size%logical != 0 {
		return nil, corrupt("a VHDX disk of %d bytes with blocks of %d and sectors of %d", size, block, logical)
	}
	// After each chunk of blocks the table has an entry for a sector bitmap.
	chunk, blocks := logical<<23/block, units(size, block)
	entries := blocks + (blocks-1)/chunk
	if entries > bat.size/8 {
		return nil, corrupt("a VHDX block allocation table of %d bytes for %d blocks", bat.size, blocks)
	}
	m := &Image{Size: size, Sector: uint32(logical), id: id}
	if items[vhdxParameters]&hasParent != 0 {
		m.parent = &parent{
			refusal: unsupported("it is a differencing VHDX image, such as a checkpoint, which needs its parent; merge them with: Convert-VHD FILE disk.vhdx -VHDType Dynamic"),
			link:    func() (link, error) { return vhdxLink(locator) },
		}
	}
	m.walk = func(w *walker) error {
		return w.table(bat, "its block allocation table", 0, entries, 8, func(i uint64, b []byte) error {
			entry, at := le.Uint64(b), (i-i/(chunk+1))*block
			switch state, offset := entry&7, entry&^(vhdxAlignment-1); {
			case i%(chunk+1) == chunk, state == vhdxNotPresent:
				return nil
			case state <= vhdxUnmapped, state == vhdxOldUnmapped:
				return w.zeroes(at, block)
			case state == vhdxPresent && offset != 0:
				return w.block(f, "a block", offset, at, block)
			case state == vhdxPartial && offset != 0 && m.parent != nil:
				bitmap, err := vhdxBitmap(f, bat, i, chunk, block/logical/8)
				if err != nil {
					return err
				}
				return vhdxPartialBlock(w, f, bitmap, offset, at, logical)
			}
			return corrupt("the VHDX block allocation table has the entry %#x", entry)
		})
	}
	return m, nil
}

// vhdxCopies reads both copies of a structure, and gives those with a valid checksum.
func vhdxCopies(f File, what, signature string, first, n uint64) (valid [][]byte, err error) {
	for _, at := range []uint64{first, first + 64<<10} {
		b, err := f.read("a "+what, at, n)
		if err != nil {
			return nil, err
		}
		sum := le.Uint32(b[4:])
		clear(b[4:8])
		if string(b[:4]) == signature && crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) == sum {
			valid = append(valid, b)
		}
	}
	if len(valid) == 0 {
		return nil, corrupt("no %s has a valid checksum", what)
	}
	return valid, nil
}

// readVHDXHeader returns the DataWriteGuid. It refuses an unknown version. It also refuses a log with entries, because
// those may not have been applied to the tables.
func readVHDXHeader(f File) (id string, err error) {
	headers, err := vhdxCopies(f, "VHDX header", "head", 64<<10, 4096)
	if err != nil {
		return "", err
	}
	h := headers[0]
	if other := headers[len(headers)-1]; le.Uint64(other[8:]) > le.Uint64(h[8:]) { // sequence numbers
		h = other
	}
	if version := le.Uint16(h[66:]); version != 1 {
		return "", unsupported("it is a VHDX image of version %d, and only 1 is known", version)
	}
	id, logID := guid(h[32:]), h[48:64]
	if bytes.Equal(logID, make([]byte, 16)) {
		return id, nil
	}
	w := walker{room: f.size}
	return id, w.table(f, "its log", le.Uint64(h[72:]), uint64(le.Uint32(h[68:]))/4096, 4096, func(_ uint64, b []byte) error {
		if string(b[:4]) == "loge" && bytes.Equal(b[32:48], logID) {
			return unsupported("the VHDX image was not closed, and has a log to replay; shut its VM down and copy it again, or replay the log with: qemu-img check -r all FILE")
		}
		return nil
	})
}

func vhdxRegions(f File) (bat, metadata File, err error) {
	tables, err := vhdxCopies(f, "VHDX region table", "regi", 192<<10, vhdxTableSize)
	if err != nil {
		return bat, metadata, err
	}
	count := le.Uint32(tables[0][8:])
	if count > vhdxMaxEntries {
		return bat, metadata, corrupt("%d VHDX regions", count)
	}
	for i := range count {
		e := tables[0][16+32*i:]
		at, n, required := le.Uint64(e[16:]), uint64(le.Uint32(e[24:])), e[28]&1 != 0
		switch id := guid(e); {
		case id == vhdxBAT:
			bat, err = f.section("its block allocation table", at, n)
		case id == vhdxMetadata:
			metadata, err = f.section("its metadata", at, n)
		case required:
			err = unsupported("the VHDX image needs the unknown region %s", id)
		}
		if err != nil {
			return bat, metadata, err
		}
	}
	if bat.size == 0 || metadata.size < vhdxTableSize {
		err = corrupt("the VHDX image lacks its block allocation table or its metadata")
	}
	return bat, metadata, err
}

// vhdxItems returns the metadata items that are numbers, by GUID, and the parent locator.
func vhdxItems(metadata File) (items map[string]uint64, locator File, err error) {
	table, err := metadata.read("its metadata", 0, vhdxTableSize)
	if err != nil {
		return nil, locator, err
	}
	count := int(le.Uint16(table[10:]))
	if string(table[:8]) != "metadata" || count > vhdxMaxEntries {
		return nil, locator, corrupt("the VHDX metadata table is invalid")
	}
	items = map[string]uint64{}
	for i := range count {
		const required = 4
		e := table[32+32*i:]
		at, n := uint64(le.Uint32(e[16:])), uint64(le.Uint32(e[20:]))
		switch id := guid(e); id {
		case vhdxParameters, vhdxDiskSize, vhdxLogicalSector:
			if n > 8 || at < vhdxTableSize || at+n > metadata.size {
				return nil, locator, corrupt("the VHDX metadata item %s has %d bytes at %d", id, n, at)
			}
			b, err := metadata.read("its metadata", at, n)
			if err != nil {
				return nil, locator, err
			}
			items[id] = le.Uint64(append(b, make([]byte, 8)...))
		case vhdxParentLocator:
			if locator, err = metadata.section("its parent locator", at, n); err != nil {
				return nil, locator, err
			}
		case vhdxDiskID, vhdxPhysicalSector:
		default:
			if e[24]&required != 0 {
				return nil, locator, unsupported("the VHDX image needs the unknown metadata item %s", id)
			}
		}
	}
	return items, locator, nil
}
