package nucleus

import "unsafe"

// handoff is the record that the boot trampoline leaves: boot/entry.Handoff,
// at the offsets that it documents. (boot/entry may import the nucleus, so
// the nucleus does not import it; a test compares the two.)
type handoff struct {
	Magic, BootParams               uint64
	ImagePhys, ImageVirt, ImageSize uint64
	ReservedPhys, ReservedSize      uint64
	APTrampoline, APTrampolineSize  uint64
	EntryTSC, ProtocolEntry         uint64
	Segments                        [8]segment
	SavedSize                       uint64
}

type segment struct{ Virt, Size, Flags uint64 }

const (
	handoffMagic = 0x314f484f474e4952 // "RINGOHO1"
	segmentX     = 1
	segmentW     = 2
)

// Offsets in the loader's boot_params page (Linux documentation, "The zero
// page").
const (
	bpRSDP       = 0x070
	bpExtRamdisk = 0x0c0
	bpExtRDSize  = 0x0c4
	bpExtCmdline = 0x0c8
	bpE820Count  = 0x1e8
	bpRamdisk    = 0x218
	bpRDSize     = 0x21c
	bpCmdline    = 0x228
	bpCmdSize    = 0x238
	bpSetupData  = 0x250
	bpE820       = 0x2d0
)

// A node of the list at bpSetupData: the next one, type, length, then the data.
const (
	setupNext    = 0
	setupType    = 8
	setupLength  = 12
	setupContent = 16

	setupMemoryMap = 1 // more entries of the memory map
	maxInParams    = 128
	maxSetupNodes  = 64
)

const (
	e820RAM  = 1
	e820ACPI = 3
	e820NVS  = 4
)

// memRange is one entry of the firmware's memory map.
type memRange struct {
	from, to phys
	kind     uint32
}

const maxRanges = 1024

// maxPhys bounds host-physical addresses (SDM volume 3A, section 4.1.4
// "Enumeration of Paging Features by CPUID").
const maxPhys = 1 << 52

// bootInfo is the nucleus's copy of the boot hand-off.
var bootInfo struct {
	hand     handoff
	ranges   [maxRanges]memRange
	nRanges  int
	initrd   memRange
	kept     memRange // see pstore.go
	uefi     bool
	rsdp     phys
	smbios   phys // its entry point, under UEFI
	screen   ScreenInfo
	cmdline  [4096]byte
	nCmdline int
	nLoader  int // the boot loader's part of cmdline; the stored options follow it
}

// readHandoff copies everything that the loader left behind, before any of
// that memory is used for something else.
func readHandoff(at phys) {
	b := &bootInfo
	h := (*handoff)(unsafe.Pointer(physPtr(at)))
	if h.Magic != handoffMagic {
		fatal("boot: the hand-off record has no magic number: cmd/mkimage and the nucleus do not match")
	}
	b.hand = *h
	bp := physPtr(phys(h.BootParams))
	addRanges(bp+bpE820, min(uint64(load8(bp+bpE820Count)), maxInParams))
	readSetupData(phys(load64(bp + bpSetupData)))
	for i := range b.screen {
		b.screen[i] = load8(bp + uintptr(i))
	}
	b.uefi = load32(bp+bpEFISignature) != 0
	if !warm.started { // the firmware's list of tables may be overwritten by now
		b.rsdp, b.smbios = readEFITables(bp)
	}
	if given := phys(load64(bp + bpRSDP)); given != 0 {
		b.rsdp = given
	}
	from := phys(load32(bp+bpRamdisk)) | phys(load32(bp+bpExtRamdisk))<<32
	size := phys(load32(bp+bpRDSize)) | phys(load32(bp+bpExtRDSize))<<32
	if from <= directSize && size <= directSize-from {
		b.initrd = memRange{from: from, to: from + size}
	}
	cmd := phys(load32(bp+bpCmdline)) | phys(load32(bp+bpExtCmdline))<<32
	for cmd != 0 && b.nCmdline < len(b.cmdline)-1 {
		ch := load8(physPtr(cmd) + uintptr(b.nCmdline))
		if ch == 0 {
			break
		}
		b.cmdline[b.nCmdline] = ch
		b.nCmdline++
	}
	appendStoredOptions()
	if !warm.started {
		placeKept()
	}
}

// The text of the stored boot options, from the start of the head (boot/entry).
const (
	storedOptionsOffset = 0x2e08
	storedOptionsSize   = 504
)

// appendStoredOptions puts the options in the image's head behind the boot loader's, which they thereby override.
func appendStoredOptions() {
	b := &bootInfo
	b.nLoader = b.nCmdline
	at := physPtr(phys(b.hand.ReservedPhys) + storedOptionsOffset)
	if load8(at) == 0 || b.nCmdline+1+storedOptionsSize >= len(b.cmdline) {
		return
	}
	b.cmdline[b.nCmdline] = ' '
	b.nCmdline++
	for i := uintptr(0); i < storedOptionsSize && load8(at+i) != 0; i++ {
		b.cmdline[b.nCmdline] = load8(at + i)
		b.nCmdline++
	}
}

// readSetupData follows the loader's list of further data.
func readSetupData(at phys) {
	for i := 0; at != 0 && i < maxSetupNodes; i++ {
		if at >= lowTop-setupContent {
			earlyPrint("boot: a part of the loader's data lies above 4 GiB and is not read\n")
			return
		}
		node := physPtr(at)
		if n := load32(node + setupLength); load32(node+setupType) == setupMemoryMap && phys(n) <= lowTop-setupContent-at {
			addRanges(node+setupContent, uint64(n)/rangeSize)
		}
		if load32(node+setupType) == setupWarm {
			readRoot(at)
		}
		at = phys(load64(node + setupNext))
	}
}

// rangeSize is the size of an entry of the memory map.
const rangeSize = 20

// addRanges takes over n entries of the firmware's memory map.
func addRanges(table uintptr, n uint64) {
	b := &bootInfo
	for ; n > 0; n, table = n-1, table+rangeSize {
		from, size := load64(table), load64(table+8)
		if size == 0 || from >= directSize || size > maxPhys-from {
			continue
		}
		if b.nRanges == maxRanges {
			earlyPrint("boot: the firmware's memory map has more entries than Ringo keeps: some memory is not used\n")
			return
		}
		b.ranges[b.nRanges] = memRange{phys(from), min(phys(from+size), directSize), load32(table + 16)}
		b.nRanges++
	}
}

// fixedReserved are the first MiB, the image, the loader's file, and what outlives a restart.
func fixedReserved() [9]memRange {
	b, w := &bootInfo, warmReserved()
	return [...]memRange{
		{from: 0, to: 1 << 20},
		{from: phys(b.hand.ReservedPhys), to: phys(b.hand.ReservedPhys + b.hand.ReservedSize)},
		b.initrd,
		b.kept,
		w[0], w[1], w[2], w[3], w[4],
	}
}

// taken reports whether entry j of the map takes memory from entry i, which is RAM: another kind wins
// where the firmware's entries overlap, and of two that are RAM the first.
func taken(i, j int) bool { return bootInfo.ranges[j].kind != e820RAM || j < i }

// reservedEnd reports whether an address of entry i of the map belongs to something else; if so it gives
// the first frame after that thing.
func reservedEnd(i int, p phys) (end phys, ok bool) {
	for _, r := range fixedReserved() {
		if p >= r.from && p < r.to {
			end, ok = max(end, r.to), true
		}
	}
	for j := 0; j < bootInfo.nRanges; j++ {
		if r := &bootInfo.ranges[j]; taken(i, j) && p >= r.from && p < r.to {
			end, ok = max(end, r.to), true
		}
	}
	return (end + pageSize - 1) &^ (pageSize - 1), ok
}

// nextReserved returns the start of the first reserved thing in [from, to) of entry i of the map, or to.
func nextReserved(i int, from, to phys) phys {
	for _, r := range fixedReserved() {
		if r.to > r.from && r.from >= from && r.from < to {
			to = r.from
		}
	}
	for j := 0; j < bootInfo.nRanges; j++ {
		if r := &bootInfo.ranges[j]; taken(i, j) && r.from >= from && r.from < to {
			to = r.from
		}
	}
	return to
}

// eachFree calls f with the parts of RAM that nothing occupies, in whole
// frames.
func eachFree(f func(from, to phys)) {
	b := &bootInfo
	for i := 0; i < b.nRanges; i++ {
		r := &b.ranges[i]
		if r.kind != e820RAM {
			continue
		}
		p := (r.from + pageSize - 1) &^ (pageSize - 1)
		for p < r.to {
			if end, ok := reservedEnd(i, p); ok {
				p = end
				continue
			}
			to := nextReserved(i, p, r.to) &^ (pageSize - 1)
			if to <= p {
				p += pageSize // something begins inside this frame
				continue
			}
			f(p, to)
			p = to
		}
	}
}
