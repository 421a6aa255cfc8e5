package imagetest

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"slices"
)

var le = binary.LittleEndian

// Write is a guest's write of whole sectors.
type Write struct {
	At   int
	Data []byte
}

// Written returns a copy of a disk after some writes.
func Written(disk []byte, writes ...Write) []byte {
	disk = slices.Clone(disk)
	for _, w := range writes {
		copy(disk[w.At:], w.Data)
	}
	return disk
}

// touched returns the units that the writes reach, in the order of their first write.
func touched(unit int, writes []Write) (all []int) {
	seen := map[int]bool{}
	for _, w := range writes {
		for i := w.At / unit; i*unit < w.At+len(w.Data); i++ {
			if !seen[i] {
				all, seen[i] = append(all, i), true
			}
		}
	}
	return all
}

// Types of the extents of ESXi.
const (
	Flat       = "VMFS"
	VMFSSparse = "VMFSSPARSE"
	SESparse   = "SESPARSE"
)

// Descriptor returns the descriptor of a disk with one extent. It describes a delta if parent is not empty.
func Descriptor(kind, extent string, size int, cid uint32, parent string, parentCID uint32) []byte {
	link := "parentCID=ffffffff\n"
	if parent != "" {
		link = fmt.Sprintf("parentCID=%08x\nparentFileNameHint=\"%s\"\n", parentCID, parent)
	}
	created := map[string]string{Flat: "vmfs", VMFSSparse: "vmfsSparse", SESparse: "seSparse"}[kind]
	return fmt.Appendf(nil, "# Disk DescriptorFile\nversion=1\nCID=%08x\n%screateType=%q\n\n# Extent description\nRW %d %s \"%s\"\n\n# The Disk Data Base\n#DDB\n",
		cid, link, created, size/512, kind, extent)
}

// Delta returns a VMFSSparse or SESparse extent that records some writes to the disk before.
func Delta(kind string, before []byte, writes ...Write) []byte {
	if kind == SESparse {
		return seSparse(Written(before, writes...), writes)
	}
	return vmfsSparse(Written(before, writes...), writes)
}

const perTable = 4096

func vmfsSparse(disk []byte, writes []Write) []byte {
	const directory = 2048
	tables := (len(disk)/512 + perTable - 1) / perTable
	file := make([]byte, directory+(4*tables+511)/512*512)
	// allocate appends content to the file, and stores its position in the table entry at an offset.
	allocate := func(entry int, content []byte) {
		le.PutUint32(file[entry:], uint32(len(file)/512))
		file = append(file, content...)
	}
	for _, i := range touched(512, writes) {
		entry := directory + i/perTable*4
		if le.Uint32(file[entry:]) == 0 {
			allocate(entry, make([]byte, 4*perTable))
		}
		allocate(int(le.Uint32(file[entry:]))*512+i%perTable*4, disk[i*512:][:512])
	}
	copy(file, "COWD")
	for i, n := range []int{1, 3, len(disk) / 512, 1, directory / 512, tables, len(file) / 512} {
		le.PutUint32(file[4+4*i:], uint32(n))
	}
	return file
}

func seSparse(disk []byte, writes []Write) []byte {
	const grain, directory, tableSize = 4096, 4096, 8 * perTable
	count := (len(disk)/grain + perTable) / perTable
	tables := directory + (8*count+grain-1)/grain*grain
	grains := tables + count*tableSize
	file, used := make([]byte, grains), 0
	for _, i := range touched(grain, writes) {
		entry := file[directory+i/perTable*8:]
		if le.Uint64(entry) == 0 {
			le.PutUint64(entry, 1<<60|uint64(used))
			used++
		}
		at, content := tables+int(le.Uint32(entry))*tableSize+i%perTable*8, make([]byte, grain)
		copy(content, disk[i*grain:])
		if slices.Max(content) == 0 {
			le.PutUint64(file[at:], 2<<60)
			continue
		}
		n := uint64(len(file)-grains) / grain
		le.PutUint64(file[at:], 3<<60|n&0xfff<<48|n>>12)
		file = append(file, content...)
	}
	for at, n := range map[int]int{
		0: 0xcafebabe, 8: 2<<32 | 1, 16: len(disk) / 512, 24: grain / 512, 32: tableSize / 512, 80: 1, 88: 1,
		128: directory / 512, 136: (tables - directory) / 512, 144: tables / 512, 152: (grains - tables) / 512, 192: grains / 512, 200: len(disk) / 512,
		512: 0xcafecafe, 520: used,
	} {
		le.PutUint64(file[at:], uint64(n))
	}
	return file
}

// Stream returns a disk as ESXi exports it: a stream-optimized image with its tables and a footer at its end.
func Stream(disk []byte) []byte {
	const grain, entries, overhead = 64 << 10, 512, 128
	const table, directory, footer = 1, 2, 3
	header := make([]byte, 512)
	copy(header, "KDMV\x03\x00\x00\x00\x01\x00\x03\x00")
	for at, n := range map[int]uint64{12: uint64(len(disk) / 512), 20: grain / 512, 28: 1, 36: 20, 56: 1<<64 - 1, 64: overhead} {
		le.PutUint64(header[at:], n)
	}
	le.PutUint32(header[44:], entries)
	copy(header[73:], "\n \r\n\x01")
	file := make([]byte, overhead*512)
	copy(file, header)
	copy(file[512:], fmt.Sprintf("# Disk DescriptorFile\nversion=1\nCID=1\nparentCID=ffffffff\ncreateType=\"streamOptimized\"\nRDONLY %d SPARSE \"disk-0.vmdk\"\n", len(disk)/512))
	add := func(b []byte) (sector uint32) {
		sector, file = uint32(len(file)/512), append(append(file, b...), make([]byte, -len(b)&511)...)
		return sector
	}
	marked := func(kind uint32, b []byte) uint32 {
		add(le.AppendUint32(le.AppendUint32(le.AppendUint64(nil, uint64(len(b)+511)/512), 0), kind))
		return add(b)
	}
	var tables []byte
	for first := 0; first < len(disk); first += entries * grain {
		grains := make([]byte, 4*entries)
		for at := first; at < min(len(disk), first+entries*grain); at += grain {
			if content := disk[at:min(len(disk), at+grain)]; slices.Max(content) != 0 {
				var packed bytes.Buffer
				w, _ := zlib.NewWriterLevel(&packed, zlib.BestSpeed)
				_, _ = w.Write(content)
				w.Close()
				le.PutUint32(grains[(at-first)/grain*4:], add(append(le.AppendUint32(le.AppendUint64(nil, uint64(at/512)), uint32(packed.Len())), packed.Bytes()...)))
			}
		}
		tables = le.AppendUint32(tables, marked(table, grains))
	}
	le.PutUint64(header[56:], uint64(marked(directory, tables)))
	marked(footer, header)
	marked(0, nil)
	return file
}
