package inventory

import (
	"bytes"
	"strings"
)

// smbiosLines are the strings of SMBIOS that a report has, by structure type and offset (DSP0134 3.7,
// sections 7.1 to 7.3). Serial numbers and asset tags are not among them.
var smbiosLines = []struct {
	key     string
	kind    byte
	offsets []int
}{
	{"model", 1, []int{4, 5, 6}},
	{"board", 2, []int{4, 5, 6}},
	{"firmware", 0, []int{4, 5, 8}},
}

// Machine writes the maker and model of the machine and its board, and the firmware's version.
func Machine(t *Text, smbios []byte) {
	for _, l := range smbiosLines {
		words := stringsAt(smbios, l.kind, l.offsets...)
		if words == nil {
			words = []string{"not named by SMBIOS"}
		}
		t.Line(l.key, "%.200s", strings.Join(words, ", "))
	}
}

// System returns the machine's maker and model, and its serial number.
func System(smbios []byte) (model, serial string) {
	return strings.Join(stringsAt(smbios, 1, 4, 5), " "), strings.Join(stringsAt(smbios, 1, 7), "")
}

// stringsAt finds the first SMBIOS structure of a type, and returns the strings to which its fields at the given
// offsets refer.
func stringsAt(smbios []byte, kind byte, offsets ...int) (words []string) {
	fields, texts := structure(smbios, kind)
	for _, at := range offsets {
		if at < len(fields) && fields[at] != 0 && int(fields[at]) <= len(texts) {
			words = append(words, strings.Join(strings.Fields(texts[fields[at]-1]), " "))
		}
	}
	return words
}

// structure returns the first structure of a type with its strings, or nothing.
func structure(table []byte, kind byte) (fields []byte, texts []string) {
	const header, end = 4, 127
	for len(table) >= header && table[0] != end && table[1] >= header && int(table[1]) <= len(table) {
		fields = table[:table[1]]
		set, rest, _ := bytes.Cut(table[len(fields):], []byte{0, 0})
		if fields[0] == kind {
			return fields, strings.Split(string(set), "\x00")
		}
		table = rest
	}
	return nil, nil
}
