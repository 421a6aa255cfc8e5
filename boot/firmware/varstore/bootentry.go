package varstore

import (
	"bytes"
	"fmt"
	"slices"
)

// Loader is a file in an EFI system partition.
type Loader struct {
	Title string
	Path  string // such as \EFI\debian\shimx64.efi
	In    Partition
}

// Partition is what a boot entry finds its partition by, whichever controller has the disk.
type Partition struct {
	Number      int
	Start, Size uint64 // in sectors
	IsMBR       bool
	Signature   [16]byte // the partition's GUID, or the four bytes of the MBR
}

// The types and subtypes of a device path's nodes.
const (
	nodeHardDrive = "\x04\x01"
	nodeFile      = "\x04\x04"
	nodeEnd       = "\x7f\xff"
)

func appendNode(path []byte, kind string, body []byte) []byte {
	path = le.AppendUint16(append(path, kind...), uint16(4+len(body)))
	return append(path, body...)
}

// loadOption returns the content of a variable Boot####.
func (l Loader) loadOption() []byte {
	const isActive, mbr, gpt = 1, 1, 2
	format := byte(gpt)
	if l.In.IsMBR {
		format = mbr
	}
	drive := le.AppendUint32(nil, uint32(l.In.Number))
	drive = le.AppendUint64(drive, l.In.Start)
	drive = le.AppendUint64(drive, l.In.Size)
	drive = append(drive, l.In.Signature[:]...)
	drive = append(drive, format, format) // of the table, and of the signature

	path := appendNode(nil, nodeHardDrive, drive)
	path = appendNode(path, nodeFile, encodeText(l.Path))
	path = appendNode(path, nodeEnd, nil)

	header := le.AppendUint16(le.AppendUint32(nil, isActive), uint16(len(path)))
	return slices.Concat(header, encodeText(l.Title), path)
}

// partitionNode returns which node of a load option's path is a partition; -1 if none is.
func partitionNode(option []byte) int {
	const titleAt = 6
	at := titleAt
	for at+2 <= len(option) && le.Uint16(option[at:]) != 0 {
		at += 2
	}
	path := option[min(at+2, len(option)):]
	for n := 0; len(path) >= 4 && !bytes.HasPrefix(path, []byte(nodeEnd)); n++ {
		if bytes.HasPrefix(path, []byte(nodeHardDrive)) {
			return n
		}
		path = path[min(max(4, int(le.Uint16(path[2:]))), len(path)):]
	}
	return -1
}

func bootEntry(number int) string { return Global(fmt.Sprintf("Boot%04X", number)) }

// maxBootEntries bounds the search of BootOrder.
const maxBootEntries = 256

// bootOrder returns the content of that variable: the numbers of entries.
func (s Store) bootOrder() []byte {
	if v := s.Find(Global("BootOrder")); v != nil {
		return v.Data()[:len(v.Data())&^1]
	}
	return nil
}

// partitionNodes returns the partitionNode of each entry of the boot order.
func (s Store) partitionNodes() (nodes []int) {
	order := s.bootOrder()
	for number := range slices.Chunk(order[:min(len(order), 2*maxBootEntries)], 2) {
		var option []byte
		if v := s.Find(bootEntry(int(le.Uint16(number)))); v != nil {
			option = v.Data()
		}
		nodes = append(nodes, partitionNode(option))
	}
	return nodes
}

// HasSystemEntry reports whether the boot order has an entry as a system's installer writes one: its path begins with a
// partition, which the firmware seeks on all disks. Any other entry names a controller, which may be another machine's.
func (s Store) HasSystemEntry() bool { return slices.Contains(s.partitionNodes(), 0) }

// WithBootEntries returns the store with entries for some loaders. In the boot order they follow the entries that a user
// has made for a file, and precede the firmware's own.
func (s Store) WithBootEntries(loaders []Loader) Store {
	at := 0
	for i, node := range s.partitionNodes() {
		if node >= 0 {
			at = i + 1
		}
	}
	var added []byte
	number := 0
	for _, l := range loaders {
		for s.Find(bootEntry(number)) != nil {
			number++
		}
		s = s.set(bootEntry(number), l.loadOption())
		added = le.AppendUint16(added, uint16(number))
	}
	order := s.bootOrder()
	return s.set(Global("BootOrder"), slices.Concat(order[:2*at], added, order[2*at:]))
}
