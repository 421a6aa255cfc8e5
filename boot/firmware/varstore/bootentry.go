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

// namesPartition reports whether a load option's path leads to a partition.
func namesPartition(option []byte) bool {
	const titleAt = 6
	at := titleAt
	for at+2 <= len(option) && le.Uint16(option[at:]) != 0 {
		at += 2
	}
	path := option[min(at+2, len(option)):]
	for len(path) >= 4 && !bytes.HasPrefix(path, []byte(nodeEnd)) {
		if bytes.HasPrefix(path, []byte(nodeHardDrive)) {
			return true
		}
		path = path[min(max(4, int(le.Uint16(path[2:]))), len(path)):]
	}
	return false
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

// HasSystemEntry reports whether the boot order has an entry as a system's installer writes one. The firmware's own entries
// name only devices.
func (s Store) HasSystemEntry() bool {
	order := s.bootOrder()
	for number := range slices.Chunk(order[:min(len(order), 2*maxBootEntries)], 2) {
		if v := s.Find(bootEntry(int(le.Uint16(number)))); v != nil && namesPartition(v.Data()) {
			return true
		}
	}
	return false
}

// WithBootEntries returns the store with entries for some loaders, at the start of the boot order.
func (s Store) WithBootEntries(loaders []Loader) Store {
	var order []byte
	number := 0
	for _, l := range loaders {
		for s.Find(bootEntry(number)) != nil {
			number++
		}
		s = s.set(bootEntry(number), l.loadOption())
		order = le.AppendUint16(order, uint16(number))
	}
	return s.set(Global("BootOrder"), append(order, s.bootOrder()...))
}
