package microcode

// Folder is where a bundle has its files with microcode, and earlyFolder where Linux
// looks for them.
const (
	Folder      = "microcode/"
	earlyFolder = "kernel/x86/microcode/"
)

// Processor identifies the processor for which an update is sought.
type Processor struct {
	AMD       bool   // else it is Intel's
	Signature uint32 // CPUID 1 EAX
	Platforms uint32 // Intel: one bit, by the platform ID in MSR 17H
	Revision  uint32 // what it runs
}

// Update is one for a certain processor. At and Size say where in the data that was
// searched its bytes are: with the header, of which Intel's processors want to know nothing.
type Update struct {
	Revision uint32
	At, Size int
	// Unverifiable is the revision of a newer update that was left out because the processor cannot
	// check its signature, or 0.
	Unverifiable uint32
}

// Fault says why a part of a file is not used.
type Fault uint8

// Faults.
const (
	Sound Fault = iota
	Unknown
	Truncated
	BadSize
	BadChecksum
	BadTable
	BadSignatures
)

var faults = [...]string{
	Sound:         "it is sound",
	Unknown:       "it is neither an update of Intel's nor a container of AMD's",
	Truncated:     "the file ends in the middle of an update",
	BadSize:       "its header gives a size that cannot be",
	BadChecksum:   "the checksum is wrong",
	BadTable:      "the table of equivalent processors is damaged",
	BadSignatures: "the extended signature table is damaged",
}

// String describes the fault.
func (f Fault) String() string { return faults[f] }

// Choose finds the newest update for p in the files of a bundle, be it older than what the
// processor runs or not. Where a file is damaged, what comes before that counts. Without
// an update for p its size is 0.
func Choose(bundle []byte, p *Processor) (best Update) {
	for at := 0; ; {
		r := recordAt(bundle, at)
		if r.next == 0 {
			return best
		}
		at = r.next
		if !below(bundle, &r, Folder) && !below(bundle, &r, earlyFolder) {
			continue
		}
		if recordAt(bundle[:r.to], r.from).next == 0 {
			p.search(bundle, r.from, r.to, &best)
			continue
		}
		for inner := r.from; ; {
			e := recordAt(bundle[:r.to], inner)
			if e.next == 0 {
				break
			}
			inner = e.next
			if below(bundle, &e, earlyFolder) {
				p.search(bundle, e.from, e.to, &best)
			}
		}
	}
}

// search looks through one file.
func (p *Processor) search(b []byte, from, to int, best *Update) {
	b = b[:to]
	var equal uint16 // AMD's number for p
	contained := false
	for at := from; !empty(b, at); {
		part := partAt(b, at, contained)
		if part.fault != Sound {
			return
		}
		contained = part.kind != intelUpdate
		revision, fits := uint32(0), false
		switch {
		case part.kind == intelUpdate && !p.AMD:
			revision, fits = word(b, at+intelRevision), p.fitsIntel(b, &part)
		case part.kind == amdTable && p.AMD:
			equal = p.equivalent(b, &part)
		case part.kind == amdPatch && p.AMD:
			revision = word(b, part.data+amdRevision)
			fits = equal != 0 && half(b, part.data+amdProcessor) == equal
		}
		switch {
		case !fits:
		case p.AMD && !amdVerifies(p.Revision, revision):
			best.Unverifiable = max(best.Unverifiable, revision)
		case best.Size == 0 || revision > best.Revision:
			best.Revision, best.At, best.Size = revision, part.data, part.end-part.data
		}
		at = part.end
	}
}

// part is a piece of a file that stands for itself.
type part struct {
	kind  kind
	fault Fault
	data  int // behind what only the file needs
	end   int
}

type kind uint8

const (
	intelUpdate kind = iota
	amdTable
	amdPatch
)

// partAt reads what begins at an offset. contained says that a container of AMD's has begun
// before: a patch in it and an update of Intel's begin with the same number.
func partAt(b []byte, at int, contained bool) part {
	switch {
	case len(b)-at < 8:
		return part{fault: Truncated}
	case word(b, at) == amdMagic:
		return amdTableAt(b, at)
	case word(b, at) != 1: // version of the header, or kind of the section
		return part{fault: Unknown}
	case contained:
		return amdPatchAt(b, at)
	}
	return intelAt(b, at)
}

// empty says that there are only zeros from an offset on, with which files are filled up.
func empty(b []byte, at int) bool {
	for _, c := range b[min(at, len(b)):] {
		if c != 0 {
			return false
		}
	}
	return true
}

// word and half read little-endian numbers.
func word(b []byte, at int) uint32 {
	p := b[at : at+4]
	return uint32(p[0]) | uint32(p[1])<<8 | uint32(p[2])<<16 | uint32(p[3])<<24
}

func half(b []byte, at int) uint16 {
	p := b[at : at+2]
	return uint16(p[0]) | uint16(p[1])<<8
}
