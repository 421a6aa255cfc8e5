package passthrough

import (
	"encoding/binary"
	"slices"

	"ringo/devices/pci"
	"ringo/internal/passthrough"
)

// Configuration space.
const (
	regStatus       = 0x06 // Linux: PCI_STATUS
	regClass        = 0x08 // Linux: PCI_CLASS_REVISION
	regSubsystem    = 0x2c // Linux: PCI_SUBSYSTEM_VENDOR_ID
	regCapabilities = 0x34 // Linux: PCI_CAPABILITY_LIST
	regPin          = 0x3d // Linux: PCI_INTERRUPT_PIN
	firstCapability = 0x40
	firstExtended   = 0x100
	configSize      = 0x1000

	capPower   = 0x01 // Linux: PCI_CAP_ID_PM
	capVPD     = 0x03 // Linux: PCI_CAP_ID_VPD
	capMSI     = 0x05 // Linux: PCI_CAP_ID_MSI
	capVendor  = 0x09 // Linux: PCI_CAP_ID_VNDR
	capExpress = 0x10 // Linux: PCI_CAP_ID_EXP
	capMSIX    = 0x11 // Linux: PCI_CAP_ID_MSIX
	extSerial  = 0x03 // Linux: PCI_EXT_CAP_ID_DSN
	extVendor  = 0x0b // Linux: PCI_EXT_CAP_ID_VNDR
)

// access is what a guest can do with a byte of the hardware's configuration space.
type access uint8

const (
	hidden   access = iota // it reads as 0
	readOnly               // it is read from the hardware
	vendor                 // and written, if the guest is trusted
)

// layout is a function's configuration space as its guest sees it.
type layout struct {
	id           pci.ID
	pin          int
	capabilities []pci.Capability // emulated, or the headers of those in the hardware
	msi          bool
	vectors      int
	table, pba   place
	tuning       tuning

	access  [configSize]access
	headers map[uint32]uint32 // of the extended capabilities that the guest sees, by offset
	vpd     uint32            // where that capability is, or 0
	sriov   uint32            // the same
}

// place is a range in a BAR.
type place struct {
	bar int
	passthrough.Range
}

// reader reads the hardware's configuration space. It touches only what it must: reads of a vendor's
// registers can have effects.
type reader struct{ passthrough.Function }

func (r reader) word(at uint32) uint32 {
	var p [4]byte
	r.ReadConfig(at, p[:])
	return binary.LittleEndian.Uint32(p[:])
}

func readLayout(host passthrough.Function) *layout {
	r, l := reader{host}, &layout{headers: map[uint32]uint32{}}
	id, class, subsystem := r.word(0), r.word(regClass), r.word(regSubsystem)
	l.id = pci.ID{
		Vendor: uint16(id), Device: uint16(id >> 16), SubVendor: uint16(subsystem), Subsystem: uint16(subsystem >> 16),
		Class: class >> 8, Revision: uint8(class),
	}
	l.pin = min(int(uint8(r.word(regPin&^3)>>8)), 4)
	l.set(firstCapability, firstExtended, vendor)
	const hasList = 1 << 4
	if r.word(regStatus&^3)>>16&hasList != 0 {
		l.readCapabilities(r)
	}
	if slices.ContainsFunc(l.capabilities, func(c pci.Capability) bool { return c.ID == capExpress }) {
		l.readExtended(r)
	}
	return l
}

func (l *layout) set(from, to uint32, a access) {
	for at := from; at < min(to, configSize); at++ {
		l.access[at] = a
	}
}

// chain follows a list of capabilities, which may be a ring, and returns their offsets. end returns
// where the room of one of them ends: at the next one in the order of offsets.
func chain(first, low, high uint32, next func(at uint32) uint32) (list []uint32, end func(at uint32) uint32) {
	for at := first; at >= low && !slices.Contains(list, at); at = next(at) {
		list = append(list, at)
	}
	sorted := append(slices.Sorted(slices.Values(list)), high)
	return list, func(at uint32) uint32 { return sorted[slices.Index(sorted, at)+1] }
}

func (l *layout) readCapabilities(r reader) {
	list, room := chain(r.word(regCapabilities)&0xfc, firstCapability, firstExtended, func(at uint32) uint32 { return r.word(at) >> 8 & 0xfc })
	for _, at := range list {
		c, size := l.capability(r, at, room(at)-at)
		l.set(at, at+size, hidden)
		if c == nil || at+size > room(at) {
			continue
		}
		c.ID, c.At = uint8(r.word(at)), int(at)
		if c.ID != capVendor && slices.ContainsFunc(l.capabilities, func(other pci.Capability) bool { return other.ID == c.ID }) {
			continue
		}
		l.admit(r, c, size)
		l.capabilities = append(l.capabilities, *c)
	}
}

// capability returns what the guest sees of a capability, or nil, and its size in the hardware.
func (l *layout) capability(r reader, at, room uint32) (*pci.Capability, uint32) {
	header := r.word(at)
	control := uint16(header >> 16)
	switch uint8(header) {
	case capPower: // version 3; the state is kept, and changes nothing
		const noSoftReset = 1 << 3
		return &pci.Capability{Body: []byte{3, 0, noSoftReset, 0, 0, 0}, Writable: []byte{0, 0, 3}}, 8
	case capMSI:
		return msiCapability(control)
	case capMSIX:
		const enableAndMask = 0xc0
		body := binary.LittleEndian.AppendUint16(nil, min(control&0x7ff, passthrough.MaxVectors-1))
		if room >= 12 {
			body = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(body, r.word(at+4)), r.word(at+8))
		}
		return &pci.Capability{Body: body, Writable: []byte{0, enableAndMask}}, 12
	case capExpress:
		return expressCapability(control, r.Info().ResetsAlone)
	case capVendor:
		return &pci.Capability{Body: []byte{uint8(control), uint8(control >> 8)}}, min(max(uint32(uint8(control)), 4), room)
	case capVPD: // reading it hangs some adapters
		if r.Info().Trusted {
			return &pci.Capability{Body: []byte{0, 0}, Live: true}, 8
		}
		return nil, 8
	}
	return nil, room
}

// admit notes a capability that the guest sees.
func (l *layout) admit(r reader, c *pci.Capability, size uint32) {
	at := uint32(c.At)
	switch c.ID {
	case capMSI:
		l.msi = true
	case capExpress:
		if r.Info().Trusted {
			l.tuning = newTuning(r, c)
		}
	case capMSIX:
		entries := uint64(r.word(at)>>16&0x7ff) + 1
		table, pba := r.word(at+4), r.word(at+8)
		l.vectors = int(min(entries, passthrough.MaxVectors))
		l.table = place{int(table & 7), passthrough.Range{Start: uint64(table &^ 7), Size: 16 * entries}}
		l.pba = place{int(pba & 7), passthrough.Range{Start: uint64(pba &^ 7), Size: (entries + 63) / 64 * 8}}
	case capVendor:
		l.set(at+4, at+size, vendor)
	case capVPD:
		l.vpd = at
		l.set(at+2, at+size, readOnly)
	}
}

// msiCapability offers one vector without masking, and the hardware's width of addresses.
func msiCapability(control uint16) (*pci.Capability, uint32) {
	const enable, wide, maskable = 1 << 0, 1 << 7, 1 << 8
	writable := []byte{enable, 0, 0xfc, 0xff, 0xff, 0xff, 0xff, 0xff}
	if control&wide != 0 {
		writable = append(writable, 0xff, 0xff, 0xff, 0xff)
	}
	c, size := &pci.Capability{Body: make([]byte, len(writable)), Writable: writable}, uint32(len(writable)+4)
	c.Body[0] = uint8(control & wide)
	if control&maskable != 0 {
		size += 8
	}
	return c, size
}

// expressCapability returns an emulated PCI Express capability with the same version as the hardware's. The guest thus
// sees no link, and the payload sizes that it sets do not reach the hardware.
func expressCapability(flags uint16, canReset bool) (*pci.Capability, uint32) {
	const versionMask, integrated, flrByte, flrBit = 0xf, 9, 5, 1 << 4
	c := pci.ExpressCapability()
	size := uint32(len(c.Body) + 2)
	if flags&versionMask == 1 {
		size = 0x14
		if flags>>4&0xf == integrated {
			size = 0x0c
		}
		c.Body, c.Body[0] = c.Body[:size-2], c.Body[0]&^versionMask|1
	}
	if !canReset {
		c.Body[flrByte] &^= flrBit
	}
	return &c, size
}

// readExtended keeps the serial number and the vendor's capabilities, and the place of SR-IOV in a
// function with virtual ones. The others control errors, links, power and address translation.
func (l *layout) readExtended(r reader) {
	if first := r.word(firstExtended); first == 0 || first == ^uint32(0) {
		return
	}
	list, room := chain(firstExtended, firstExtended, configSize, func(at uint32) uint32 { return r.word(at) >> 20 &^ 3 })
	_, isPF := r.Function.(passthrough.PF)
	last := uint32(firstExtended) // an empty header leads to the first, if that lies elsewhere
	for _, at := range list {
		header := r.word(at)
		switch id := uint16(header); {
		case room(at) < at+8:
			continue
		case id == extSerial:
			l.set(at+4, min(at+12, room(at)), readOnly)
		case id == extVendor:
			l.set(at+4, at+8, readOnly)
			l.set(at+8, min(at+r.word(at+4)>>20, room(at)), vendor)
		case id == extSRIOV && isPF && l.sriov == 0 && room(at) >= at+sriovSize:
			l.sriov = at
		default:
			continue
		}
		l.headers[last] |= at << 20
		l.headers[at], last = header&(1<<20-1), at
	}
}
