package microcode

// A record of a cpio archive in the newc format: 110 digits and letters, the name, the
// contents, each of the last two filled up to 4 bytes.
const (
	recordHeader   = 110
	recordSize     = 6 + 6*8
	recordNameSize = 6 + 11*8
	recordMagic    = "070701"
)

// record is where the parts of a file in an archive lie. next is 0 where there is none.
type record struct {
	name, nameEnd int
	from, to      int
	next          int
}

// recordAt reads the record at an offset.
func recordAt(b []byte, at int) (r record) {
	if at < 0 || len(b)-at < recordHeader || !starts(b, at, recordMagic) {
		return record{}
	}
	nameSize, ok1 := digits(b, at+recordNameSize)
	size, ok2 := digits(b, at+recordSize)
	if !ok1 || !ok2 || nameSize == 0 || nameSize > len(b)-at-recordHeader {
		return record{}
	}
	r.name = at + recordHeader
	r.nameEnd = r.name + nameSize - 1
	r.from = r.name + nameSize
	r.from += (at - r.from) & 3
	if r.from > len(b) || size > len(b)-r.from {
		return record{}
	}
	r.to = r.from + size
	r.next = r.to + (at-r.to)&3
	return r
}

// below reports whether a record is a file in a folder.
func below(b []byte, r *record, folder string) bool {
	return r.to > r.from && r.nameEnd-r.name > len(folder) && starts(b, r.name, folder)
}

// starts compares without the runtime's help, which would use vector registers.
func starts(b []byte, at int, s string) bool {
	if len(b)-at < len(s) {
		return false
	}
	for i := 0; i < len(s); i++ {
		if b[at+i] != s[i] {
			return false
		}
	}
	return true
}

// digits reads 8 hexadecimal digits.
func digits(b []byte, at int) (n int, ok bool) {
	for _, c := range b[at : at+8] {
		switch {
		case c >= '0' && c <= '9':
			c -= '0'
		case c >= 'a' && c <= 'f':
			c -= 'a' - 10
		case c >= 'A' && c <= 'F':
			c -= 'A' - 10
		default:
			return 0, false
		}
		n = n<<4 | int(c)
	}
	return n, true
}
