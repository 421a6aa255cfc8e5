package iso9660

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf16"
)

// MakeJoliet makes an image like Make, and adds a Joliet directory, in which Windows finds the files' real names. The
// label has at most 16 characters, and the directory must fit one sector.
func MakeJoliet(label string, files []File) []byte {
	const supplementaryAt = terminatorAt
	image := Make(label, files)
	// The supplementary descriptor takes the terminator's sector, and that the one of a path table. So
	// all path tables follow the files, and then the second directory.
	tablesAt := len(image) / sector
	jolietAt := tablesAt + 4
	root := slices.Concat(record("\x00", jolietAt, sector, true, nil), record("\x01", jolietAt, sector, true, nil))
	files = slices.SortedFunc(slices.Values(files), func(a, b File) int { return cmp.Compare(plain(a.Name), plain(b.Name)) })
	next, records := rootAt+sectors(len(folder(files, 0))), map[string][]byte{}
	for _, f := range files {
		records[f.Name] = record(ucs2(f.Name), next, len(f.Data), false, nil)
		next += sectors(len(f.Data))
	}
	slices.SortFunc(files, func(a, b File) int { return cmp.Compare(ucs2(a.Name), ucs2(b.Name)) })
	for _, f := range files {
		root = append(root, records[f.Name]...)
	}
	image = append(image, make([]byte, 5*sector)...)
	copy(image[jolietAt*sector:], root)

	first, second := image[primaryAt*sector:][:sector], image[supplementaryAt*sector:][:sector]
	copy(first[80:], both(len(image)/sector))
	copy(second, first)
	second[0] = 2
	for _, field := range [][2]int{{8, 40}, {40, 72}, {190, 702}} { // the identifiers
		copy(second[field[0]:field[1]], ucs2(strings.Repeat(" ", field[1]-field[0])))
	}
	copy(second[40:72], ucs2(label))
	copy(second[88:], "%/E") // UCS-2, level 3
	copy(second[156:], record("\x00", jolietAt, sector, true, nil))
	for i, d := range []struct {
		descriptor []byte
		root       uint32
	}{{first, rootAt}, {second, uint32(jolietAt)}} {
		for j, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
			at := tablesAt + 2*i + j
			copy(image[at*sector:], pathTable(order.(binary.AppendByteOrder)))
			order.PutUint32(image[at*sector+2:], d.root)
			order.PutUint32(d.descriptor[140+8*j:], uint32(at))
		}
	}
	clear(image[littleTableAt*sector : rootAt*sector])
	copy(image[(supplementaryAt+1)*sector:], "\xffCD001\x01")
	return image
}

func ucs2(text string) string {
	var b []byte
	for _, c := range utf16.Encode([]rune(text)) {
		b = binary.BigEndian.AppendUint16(b, c)
	}
	return string(b)
}
