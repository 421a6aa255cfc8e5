package iso9660

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// sector is the unit of everything on a CD, in bytes.
const sector = 2048

// Sectors of the image. The files follow the root folder.
const (
	primaryAt = 16 + iota
	terminatorAt
	littleTableAt
	bigTableAt
	rootAt
)

// File is a file of the image.
type File struct {
	Name string // at most 64 bytes, without slashes
	Data []byte
}

// Make makes an image that has the files, which only root can read, and a label of at
// most 32 bytes. The same files give the same bytes.
func Make(label string, files []File) []byte {
	files = slices.SortedFunc(slices.Values(files), func(a, b File) int { return cmp.Compare(plain(a.Name), plain(b.Name)) })
	rootSize := sectors(len(folder(files, 0)))
	root := folder(files, rootSize)
	image := make([]byte, (rootAt+rootSize)*sector)
	for _, f := range files {
		image = append(image, f.Data...)
		image = append(image, make([]byte, sectors(len(f.Data))*sector-len(f.Data))...)
	}
	copy(image[primaryAt*sector:], primary(label, len(image)/sector, rootSize))
	copy(image[terminatorAt*sector:], "\xffCD001\x01")
	copy(image[littleTableAt*sector:], pathTable(binary.LittleEndian))
	copy(image[bigTableAt*sector:], pathTable(binary.BigEndian))
	copy(image[rootAt*sector:], root)
	return image
}

func sectors(bytes int) int { return (bytes + sector - 1) / sector }

// plain is a name as it is without Rock Ridge.
func plain(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToUpper(name)) + ".;1"
}

// both is a number as most fields have it, in either byte order.
func both(n int) []byte {
	return binary.BigEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, uint32(n)), uint32(n))
}

func both16(n int) []byte {
	return binary.BigEndian.AppendUint16(binary.LittleEndian.AppendUint16(nil, uint16(n)), uint16(n))
}

// primary is the primary volume descriptor (ECMA-119, section 8.4).
func primary(label string, size, rootSize int) []byte {
	text := func(s string, n int) []byte { return []byte(s + strings.Repeat(" ", n-len(s))) }
	noDate := []byte(strings.Repeat("0", 16) + "\x00")
	return slices.Concat(
		[]byte("\x01CD001\x01\x00"), text("", 32), text(label, 32), make([]byte, 8), both(size), make([]byte, 32),
		both16(1), both16(1), both16(sector), both(len(pathTable(binary.LittleEndian))),
		binary.LittleEndian.AppendUint32(nil, littleTableAt), make([]byte, 4),
		binary.BigEndian.AppendUint32(nil, bigTableAt), make([]byte, 4),
		record("\x00", rootAt, rootSize*sector, true, nil),
		text("", 4*128+3*37), noDate, noDate, noDate, noDate, []byte{1},
	)
}

// pathTable has the root folder alone.
func pathTable(order binary.AppendByteOrder) []byte {
	return append(order.AppendUint16(order.AppendUint32([]byte{1, 0}, rootAt), 1), 0, 0)
}

// folder is the root folder, which has so many sectors; the files lie behind it. No
// record goes from one sector to the next.
func folder(files []File, size int) []byte {
	var all []byte
	add := func(r []byte) {
		if room := sector - len(all)%sector; len(r) > room {
			all = append(all, make([]byte, room)...)
		}
		all = append(all, r...)
	}
	rights := attributes(0o040555, 2)
	add(record("\x00", rootAt, size*sector, true, slices.Concat(rockRidge, rights)))
	add(record("\x01", rootAt, size*sector, true, rights))
	next := rootAt + size
	for _, f := range files {
		name := append([]byte{'N', 'M', byte(5 + len(f.Name)), 1, 0}, f.Name...)
		add(record(plain(f.Name), next, len(f.Data), false, slices.Concat(attributes(0o100400, 1), name)))
		next += sectors(len(f.Data))
	}
	return all
}

// record describes a file or folder (ECMA-119, section 9.1), with what Rock Ridge adds.
func record(name string, at, size int, dir bool, more []byte) []byte {
	flags := byte(0)
	if dir {
		flags = 2
	}
	r := slices.Concat([]byte{0, 0}, both(at), both(size),
		[]byte{100, 1, 1, 0, 0, 0, 0}, // the first day of 2000
		[]byte{flags, 0, 0}, both16(1), []byte{byte(len(name))}, []byte(name))
	if len(r)%2 != 0 {
		r = append(r, 0)
	}
	r = append(r, more...)
	if len(r)%2 != 0 {
		r = append(r, 0)
	}
	r[0] = byte(len(r))
	return r
}

// rockRidge announces Rock Ridge in the root directory: the entries SP and ER.
var rockRidge = bytes.Join([][]byte{{'S', 'P', 7, 1, 0xBE, 0xEF, 0}, {'E', 'R', 18, 1, 10, 0, 0, 1}, []byte("RRIP_1991A")}, nil)

// attributes returns the entry PX for a file that root owns.
func attributes(mode, links int) []byte {
	return slices.Concat([]byte{'P', 'X', 36, 1}, both(mode), both(links), both(0), both(0))
}
