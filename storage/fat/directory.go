package fat

import (
	"slices"
	"strings"
	"unicode/utf16"
)

const (
	entrySize  = 32
	maxEntries = 4096
	maxName    = 260 // the characters that 20 records hold
)

// Entry is a file or a directory.
type Entry struct {
	Name        string // the long one, if it has one
	ShortName   string // such as RINGO~1.BUN
	IsDirectory bool
	cluster     int64
}

// Find returns the entry with a name. FAT ignores case.
func Find(entries []Entry, name string) (e Entry, ok bool) {
	i := slices.IndexFunc(entries, func(e Entry) bool { return strings.EqualFold(e.Name, name) })
	if i < 0 {
		return Entry{}, false
	}
	return entries[i], true
}

// listing collects a directory's entries. It leaves out . and .., and the volume's label.
type listing struct {
	entries    []Entry
	isComplete bool

	// The records of a long name precede its entry, with the name's end first. Each has the checksum of the short name.
	long     []uint16
	checksum byte
}

func (l *listing) add(records []byte) {
	const label, directory, longName, deleted = 0x08, 0x10, 0x0F, 0xE5
	for r := range slices.Chunk(records, entrySize) {
		switch attributes := r[11]; {
		case r[0] == 0:
			l.isComplete = true
			return
		case r[0] != deleted && attributes&0x3F == longName:
			l.addToLongName(r)
			continue
		case r[0] != deleted && r[0] != '.' && attributes&label == 0:
			e := Entry{ShortName: shortName(r), IsDirectory: attributes&directory != 0}
			e.cluster = int64(le.Uint16(r[20:]))<<16 | int64(le.Uint16(r[26:]))
			e.Name = l.nameOf(r)
			l.entries = append(l.entries, e)
		}
		l.long = nil
	}
}

func (l *listing) addToLongName(record []byte) {
	const isEnd = 0x40
	if record[0]&isEnd != 0 || len(l.long) >= maxName {
		l.long = nil
	}
	var part []uint16
	for character := range slices.Chunk(slices.Concat(record[1:11], record[14:26], record[28:]), 2) {
		part = append(part, le.Uint16(character))
	}
	l.long, l.checksum = append(part, l.long...), record[13]
}

// nameOf returns the long name before a record, or else its short name in the case that the record asks for.
func (l *listing) nameOf(record []byte) string {
	const lowerCaseStem = 0x08
	var sum byte
	for _, c := range record[:11] {
		sum = (sum>>1 | sum<<7) + c
	}
	name, _, _ := strings.Cut(string(utf16.Decode(l.long)), "\x00")
	switch {
	case name != "" && sum == l.checksum:
		return name
	case record[12]&lowerCaseStem != 0:
		return strings.ToLower(shortName(record))
	}
	return shortName(record)
}

func shortName(record []byte) string {
	stem := strings.TrimRight(string(record[:8]), " ")
	extension := strings.TrimRight(string(record[8:11]), " ")
	return strings.TrimSuffix(stem+"."+extension, ".")
}
