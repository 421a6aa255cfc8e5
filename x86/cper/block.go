package cper

// Severity is how bad an error is.
type Severity uint32

const (
	Recoverable Severity = iota // uncorrected, but the system can go on
	Fatal
	Corrected
	Informational
)

// A generic error status block and its entries.
const (
	blockStatus    = 0
	blockRawOffset = 4
	blockRawLength = 8
	blockLength    = 12 // of the entries
	blockSeverity  = 16
	blockHead      = 20

	entryType     = 0
	entrySeverity = 16
	entryRevision = 21 // the major one
	entryKnown    = 22
	entryLength   = 24 // of the section
	entryFRU      = 44
	entryHead     = 64
	entryTime     = 8 // behind the head from revision 3 on

	knownFRU = 1 << 1
)

// Block is a generic error status block: what a source says at once.
type Block struct {
	Severity Severity
	entries  bytes
	next     uint64 // where in them the next one begins
}

// Open looks for a block at the start of region. size is the length of the whole block, or 0 if there is none.
func Open(region []byte) (b Block, size int) {
	r := bytes(region)
	const nothing = 1<<32 - 1 // is read where there is no memory
	if status := r.number(blockStatus, 4); len(r) < blockHead || status == 0 || status == nothing {
		return Block{}, 0
	}
	end := blockHead + r.number(blockLength, 4)
	b = Block{Severity: r.severity(blockSeverity), entries: r.part(blockHead, end)}
	if raw := r.number(blockRawLength, 4); raw != 0 {
		end = max(end, r.number(blockRawOffset, 4)+raw)
	}
	return b, len(r.part(0, end))
}

// Done gives the block at the beginning of region back to the firmware.
func Done(region []byte) {
	if len(region) >= blockHead {
		region[0] = 0
		region[1] = 0
		region[2] = 0
		region[3] = 0
	}
}

// Next decodes the next error of the block, of which there is at least one.
func (b *Block) Next(e *Error) bool {
	r := b.entries.part(b.next, uint64(len(b.entries)))
	if len(r) < entryHead {
		*e = Error{Severity: b.Severity}
		first := b.next == 0
		b.next = max(b.next, 1)
		return first
	}
	*e = Error{Severity: r.severity(entrySeverity)}
	if r.number(entryKnown, 1)&knownFRU != 0 {
		for i := range e.FRU {
			e.FRU[i] = byte(r.number(entryFRU+i, 1))
		}
	}
	from := uint64(entryHead)
	if r.number(entryRevision, 1) >= 3 {
		from += entryTime
	}
	end := from + r.number(entryLength, 4)
	e.section(r, r.part(from, end))
	b.next += end
	return true
}

// bytes is the content of a record, which may be shorter than it should be.
type bytes []byte

// number reads n bytes, or gives 0 if they are not there.
func (r bytes) number(at, n int) (v uint64) {
	for i := at + n - 1; i >= at; i-- {
		if i >= len(r) {
			return 0
		}
		v = v<<8 | uint64(r[i])
	}
	return v
}

func (r bytes) severity(at int) Severity {
	return Severity(min(r.number(at, 4), uint64(Informational)))
}

// part returns what is there of the bytes from one to another.
func (r bytes) part(from, to uint64) bytes {
	to = min(to, uint64(len(r)))
	return r[min(from, to):to]
}
