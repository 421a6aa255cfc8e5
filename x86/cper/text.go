package cper

// Line is room for what an error is in words.
type Line struct {
	text [240]byte
	n    int
}

// Text gives the bytes of the line.
func (l *Line) Text() []byte { return l.text[:min(l.n, len(l.text))] }

func (l *Line) byte(c byte) {
	if l.n < len(l.text) {
		l.text[l.n] = c
		l.n++
	}
}

func (l *Line) string(s string) {
	for i := 0; i < len(s); i++ {
		l.byte(s[i])
	}
}

// number writes v with at least so many digits.
func (l *Line) number(v, base uint64, digits int) {
	var text [20]byte
	i := len(text)
	for ; i > 0 && (v != 0 || digits > 0); digits-- {
		i--
		text[i] = "0123456789abcdef"[v%base&15]
		v /= base
	}
	for ; i < len(text); i++ {
		l.byte(text[i])
	}
}

func (l *Line) hex(name string, v uint64) {
	l.string(name)
	l.string("0x")
	l.number(v, 16, 1)
}

var severities = [...]string{
	Recoverable: "uncorrected hardware error", Fatal: "fatal hardware error",
	Corrected: "corrected hardware error", Informational: "message of the hardware",
}

// placeNames labels the elements of Error.place.
var placeNames = [...]string{", node ", ", card ", ", module ", ", bank "}

// memoryKinds are the types of memory errors.
var memoryKinds = [...]string{
	2: "single-bit ECC", 3: "multi-bit ECC", 4: "single-symbol chipkill ECC", 5: "multi-symbol chipkill ECC",
	6: "master abort", 7: "target abort", 8: "parity", 9: "watchdog", 10: "invalid address", 11: "broken mirror",
	12: "memory sparing", 13: "corrected by scrubbing", 14: "found by scrubbing, not corrected", 15: "memory taken out of the map",
}

// processorKinds are bits of the types of processor errors.
var processorKinds = [...]string{", cache", ", TLB", ", bus", ", microarchitecture"}

// Describe writes what has failed, and where.
func (e *Error) Describe(l *Line) {
	l.string(severities[e.Severity&3])
	l.string(" reported by the firmware: ")
	switch e.Part {
	case Memory:
		l.string("memory")
	case Processor:
		l.string("processor with APIC ID ")
		l.number(e.id, 10, 1)
	case PCIe:
		e.describeDevice(l)
	case Firmware:
		l.hex("the firmware's own record ", e.id)
	default:
		e.describeUnknown(l)
	}
	if e.Address != 0 {
		l.hex(" at ", e.Address)
	}
	if e.FRU[0] != 0 {
		l.string(", ")
	}
	for i := 0; i < len(e.FRU) && e.FRU[i] >= ' ' && e.FRU[i] <= '~'; i++ {
		l.byte(e.FRU[i])
	}
	e.describeKind(l)
}

func (e *Error) describeKind(l *Line) {
	switch e.Part {
	case Memory:
		for i, name := range placeNames {
			if e.known>>(firstPlace+i)&1 != 0 {
				l.string(name)
				l.number(uint64(e.place[i&3]), 10, 1)
			}
		}
		if e.module != 0 {
			l.hex(", SMBIOS handle ", uint64(e.module))
		}
		if int(e.kind) < len(memoryKinds) && memoryKinds[e.kind] != "" {
			l.string(", ")
			l.string(memoryKinds[e.kind])
		}
	case Processor:
		for i, name := range processorKinds {
			if e.kind>>i&1 != 0 {
				l.string(name)
			}
		}
	}
}

func (e *Error) describeDevice(l *Line) {
	l.string("PCI device ")
	l.number(uint64(e.segment), 16, 4)
	l.string(":")
	l.number(uint64(e.bus), 16, 2)
	l.string(":")
	l.number(uint64(e.device), 16, 2)
	l.string(".")
	l.number(uint64(e.function), 16, 1)
	l.string(" [")
	l.number(uint64(e.vendor), 16, 4)
	l.string(":")
	l.number(uint64(e.product), 16, 4)
	l.hex("], AER status ", uint64(e.aer[0]))
	l.hex(" uncorrected, ", uint64(e.aer[1]))
	l.string(" corrected")
}

// describeUnknown writes the type of the section as a GUID is written.
func (e *Error) describeUnknown(l *Line) {
	if e.guid == [16]byte{} {
		l.string("no description")
		return
	}
	l.string("section of the type ")
	for i, at := range [...]uint8{3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15} {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			l.string("-")
		}
		l.number(uint64(e.guid[at&15]), 16, 2)
	}
}

// String returns the text of Describe, for Go code that may allocate.
func (e Error) String() string {
	var l Line
	e.Describe(&l)
	return string(l.Text())
}
