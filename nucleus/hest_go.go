package nucleus

import (
	"encoding/binary"
	"fmt"
	"time"
	"unsafe"
)

// Structures of the HEST (ACPI 6.5, section 18.3.2 "ACPI Error Source").
const (
	hestCount = 36
	hestHead  = 40

	hestCorrected = 1 // machine checks: the firmware may want to see them first
	hestGeneric   = 9
	hestGenericV2 = 10

	correctedBytes = 48
	bankBytes      = 28
	genericBytes   = 64
	genericV2Bytes = 92

	notifyPolled = 0
	notifyNMI    = 4
)

// hestSource is a structure of the HEST.
type hestSource []byte

// sourceSize is the size of the structure that s begins with, or 0 if it is unknown.
func sourceSize(s []byte) int {
	banks := func(size, at int) int {
		if at >= len(s) {
			return 0
		}
		return size + bankBytes*int(s[at])
	}
	if len(s) < 2 {
		return 0
	}
	switch binary.LittleEndian.Uint16(s) {
	case 0: // machine checks
		return banks(40, 32)
	case hestCorrected, 11: // corrected and deferred machine checks
		return banks(correctedBytes, 44)
	case 2: // NMI
		return 20
	case 6: // a root port of PCI Express
		return 48
	case 7: // an endpoint
		return 44
	case 8: // a bridge
		return 56
	case hestGeneric:
		return genericBytes
	case hestGenericV2:
		return genericV2Bytes
	}
	return 0
}

// hestSources returns those that are enabled and of use.
func hestSources(t []byte) (list []hestSource, err error) {
	const enabled = 7
	if len(t) < hestHead {
		return nil, nil
	}
	for at, left := hestHead, binary.LittleEndian.Uint32(t[hestCount:]); left > 0; left-- {
		n := sourceSize(t[at:])
		if n == 0 || n > len(t)-at {
			return list, fmt.Errorf("ACPI table HEST: the structure at %#x is unknown or cut short, so errors that the firmware tells of may be missing", at)
		}
		if s := t[at : at+n]; s[enabled] != 0 && (s[0] == hestCorrected || s[0] == hestGeneric || s[0] == hestGenericV2) {
			list = append(list, s)
		}
		at += n
	}
	return list, nil
}

// leaveBanks leaves corrected machine checks to the firmware, if it wants them.
func (h hestSource) leaveBanks() {
	const flags, firmwareFirst = 6, 1
	for at := correctedBytes; at < len(h) && h[flags]&firmwareFirst != 0; at += bankBytes {
		firmwareBanks[h[at]] = true
	}
}

// every returns the source's polling interval. What an SCI announces would need the firmware's AML, so
// it is looked for, too.
func (h hestSource) every() time.Duration {
	const least, usual = 100 * time.Millisecond, 10 * time.Second
	if h[32] != notifyPolled {
		return usual
	}
	return max(time.Duration(binary.LittleEndian.Uint32(h[36:]))*time.Millisecond, least)
}

// open makes the block and the register for answers reachable.
func (h hestSource) open() (s errorSource, err error) {
	at, err := register(h[20:])
	if err != nil {
		return s, err
	}
	s.nmi = h[32] == notifyNMI
	s.block, err = firmwareMemory(*at, binary.LittleEndian.Uint32(h[60:]))
	if err != nil || len(h) < genericV2Bytes {
		return s, err
	}
	s.ack, err = register(h[64:])
	s.keep, s.write = h.answer()
	return s, err
}

// answer returns the bits of the whole register that stay when a block was read, and those that are set.
func (h hestSource) answer() (keep, write uint64) {
	width, shift := h[65], h[66]
	field := (uint64(1)<<width - 1) << shift
	return ^field | binary.LittleEndian.Uint64(h[76:])<<shift, binary.LittleEndian.Uint64(h[84:]) << shift & field
}

// register reaches 8 bytes of memory by a generic address structure.
func register(a []byte) (*uint64, error) {
	const inMemory = 0
	at := binary.LittleEndian.Uint64(a[4:])
	if a[0] != inMemory {
		return nil, fmt.Errorf("it has a register at %#x of address space %d, not in memory", at, a[0])
	}
	b, err := firmwareMemory(at, 8)
	if err != nil {
		return nil, err
	}
	return (*uint64)(unsafe.Pointer(unsafe.SliceData(b))), nil
}
