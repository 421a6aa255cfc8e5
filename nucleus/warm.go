package nucleus

import (
	"math/bits"
	"unsafe"

	"ringo/nucleus/reg"
)

// A warm restart enters an image without the firmware, while guests' memory stays in place. This file has the memory that
// a cold boot reserves for that, and what a warm start reads from it. docs/internals/live-restart.md has the format,
// which later releases must read.

const (
	// imageArea is the room for an image. There are two, so that an update can fall back.
	imageArea = 64 << 20
	// warmDefault is the least RAM with which warm restarts are on by default.
	warmDefault = 3 << 30

	warmMagic   = 0x314d574f474e4952 // "RINGOWM1"
	warmVersion = 1
	// setupWarm is the type of the setup_data that has the root.
	setupWarm = 0x52494e47
)

// Offsets in the warm area.
const (
	warmParams       = 0 * pageSize // boot_params
	warmCommand      = 1 * pageSize // the loader's command line for the running image
	warmNextCommand  = 2 * pageSize // for the image in the spare area
	warmLastCommand  = 3 * pageSize // for the image to fall back to
	warmRootNode     = 4 * pageSize // setup_data with the root
	warmMapNode      = 5 * pageSize // setup_data with the memory map
	warmTables       = 11 * pageSize
	warmFrameTable   = 1 << 20 // the frame table until the direct map covers the real one
	warmFirstFrames  = 2 << 20 // the page tables of the direct map
	warmSize         = 6 << 20
	warmIdentitySlot = 510 // the entry of the upmost page table through which the jump runs
)

// span is a range of physical memory. It is empty if to is 0.
type span struct{ from, to phys }

func (s span) has(p phys) bool    { return p >= s.from && p < s.to }
func (s span) reserved() memRange { return memRange{from: s.from, to: s.to} }

// warmRoot is what one start tells the next. It stays in place, at warmRootNode.
type warmRoot struct {
	magic, version uint64
	sum            uint64 // of all that follows
	areas          [2]span
	pstore         span
	frameTable     span
	frameTop       phys
	rsdp, smbios   phys
	wall, wallTSC  uint64 // the wall clock in nanoseconds, and the TSC at that time

	// records is the first frame of the node's records. It is 0 if there are none, or if they are spent.
	records phys
	// fallback is the image that a live update has replaced, until the new one is proven.
	fallback span
	fellBack uint64 // 1: an update has come back to this image
	retired  [maxRetired]uint64
}

var warm struct {
	base    phys // of the warm area; 0 if warm restarts are off
	started bool // this is a warm start
	// afterExit restarts warm, without the records, when Go has ended with an error.
	afterExit bool
}

func root() *warmRoot {
	return (*warmRoot)(unsafe.Pointer(physPtr(warm.base + warmRootNode + setupContent)))
}

// checksum is FNV-1a over words.
func (r *warmRoot) checksum() uint64 {
	sum := uint64(0xcbf29ce484222325)
	for at := unsafe.Offsetof(r.areas); at < unsafe.Sizeof(*r); at += 8 {
		sum = (sum ^ *(*uint64)(unsafe.Add(unsafe.Pointer(r), at))) * 0x100000001b3
	}
	return sum
}

// readRoot takes the node of setup_data that a warm restart has passed.
func readRoot(node phys) {
	r := (*warmRoot)(unsafe.Pointer(physPtr(node + setupContent)))
	if r.magic != warmMagic || r.version != warmVersion || r.sum != r.checksum() {
		earlyPrint("boot: the handover of the warm restart is damaged\n")
		options.rebootOnPanic = true
		fatal("boot: it cannot be told which memory is in use")
	}
	warm.base, warm.started = node-warmRootNode, true
	b := &bootInfo
	b.rsdp, b.smbios, b.kept = r.rsdp, r.smbios, r.pstore.reserved()
	for _, p := range &r.retired {
		if p != 0 {
			retire(phys(p))
		}
	}
}

// warmReserved are the parts of RAM that stay out of the allocator for warm restarts.
func warmReserved() (all [5]memRange) {
	if warm.base == 0 {
		return all
	}
	r := root()
	return [...]memRange{
		{from: warm.base, to: warm.base + warmSize},
		r.areas[0].reserved(), r.areas[1].reserved(), r.fallback.reserved(), r.frameTable.reserved(),
	}
}

// reserveWarm sets the memory aside on a cold boot, if warm restarts are on and there is room below 4 GiB.
func reserveWarm() {
	if warm.started {
		return
	}
	h := &bootInfo.hand
	if options.live == liveOff || options.live != liveOn && ramBytes() < warmDefault || !placeWarm() {
		warm.base = 0
		h.ReservedSize -= h.SavedSize
	}
}

func ramBytes() (sum phys) {
	eachRAM(func(from, to phys) { sum += to - from })
	return sum
}

func placeWarm() bool {
	h := &bootInfo.hand
	// The loader's data is not reserved, so the area may lie over it.
	var params [pageSize]byte
	copyBytes(uintptr(unsafe.Pointer(&params)), physPtr(phys(h.BootParams)), pageSize)
	if warm.base = findRoom(warmSize, 0, lowTop); warm.base == 0 {
		return false
	}
	clearBytes(physPtr(warm.base), warmTables)
	copyBytes(physPtr(warm.base+warmParams), uintptr(unsafe.Pointer(&params)), pageSize)
	linkWarmParams()

	r, b := root(), &bootInfo
	r.magic, r.version = warmMagic, warmVersion
	r.rsdp, r.smbios, r.pstore = b.rsdp, b.smbios, span{b.kept.from, b.kept.to}
	// The place of the running image is one of the areas, if the memory behind it is free.
	home, end := phys(h.ReservedPhys), phys(h.ReservedPhys+h.ReservedSize)
	eachFree(func(from, to phys) {
		if from == end && to >= home+imageArea {
			r.areas[0] = span{home, home + imageArea}
		}
	})
	for i := range r.areas {
		if r.areas[i].to != 0 {
			continue
		}
		at := findRoom(imageArea, 0, lowTop)
		if at == 0 {
			return false
		}
		r.areas[i] = span{at, at + imageArea}
	}
	return true
}

// linkWarmParams makes the copy of boot_params independent of the loader's memory.
func linkWarmParams() {
	b := &bootInfo
	params, rootNode, mapNode := physPtr(warm.base+warmParams), physPtr(warm.base+warmRootNode), physPtr(warm.base+warmMapNode)
	copyBytes(physPtr(warm.base+warmCommand), uintptr(unsafe.Pointer(&b.cmdline)), uintptr(b.nLoader))
	store32(params+bpCmdline, uint32(warm.base+warmCommand))
	store32(params+bpExtCmdline, 0)
	store8(params+bpE820Count, 0)
	store64(params+bpSetupData, uint64(warm.base+warmRootNode))

	store64(rootNode+setupNext, uint64(warm.base+warmMapNode))
	store32(rootNode+setupType, setupWarm)
	store32(rootNode+setupLength, uint32(unsafe.Sizeof(warmRoot{})))

	store32(mapNode+setupType, setupMemoryMap)
	store32(mapNode+setupLength, uint32(b.nRanges*rangeSize))
	for i := range b.nRanges {
		r, at := &b.ranges[i], mapNode+setupContent+uintptr(i)*rangeSize
		store64(at, uint64(r.from))
		store64(at+8, uint64(r.to-r.from))
		store32(at+16, r.kind)
	}
}

// spareArea is the area that the running image is not in.
func spareArea() span {
	areas := &root().areas
	if areas[0].has(phys(bootInfo.hand.ReservedPhys)) {
		return areas[1]
	}
	return areas[0]
}

// bootWall returns the time of day. The battery-backed clock has only seconds, so a warm start continues the last one's.
func bootWall() uint64 {
	if !warm.started || root().wall == 0 {
		return readRTC() * 1_000_000_000
	}
	hi, lo := bits.Mul64(reg.ReadTSC()-root().wallTSC, tscMul)
	return root().wall + (hi<<32 | lo>>32)
}
