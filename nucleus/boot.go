package nucleus

import (
	"unsafe"

	"ringo/nucleus/reg"
	"ringo/x86"
)

const bootStackSize = 64 << 10

// bootStack is the first CPU's stack from the trampoline on, and stays its nucleus stack.
var bootStack [bootStackSize]byte

// entryTSC is the TSC at the image's first instruction.
var entryTSC uint64

// bootMain runs once, on the first CPU, from the trampoline to the first
// instruction of the Go runtime. It never returns.
func bootMain(hand uintptr) {
	directOff = directBase
	earlySerial()
	readHandoff(phys(hand))
	readOptions()
	useScreen(false)
	tellMachine()
	entryTSC = bootInfo.hand.EntryTSC
	checkProcessor()
	beginKept()
	tell("memory")
	reserveWarm()
	initFrames()
	initTables()
	useScreen(true)
	cpus[0].initTablesOfCPU(0)
	initIDT()
	cpus[0].loadDescriptors()
	tell("microcode")
	updateMicrocode(Bundle())
	cpus[0].enable()
	maskPICs()
	tell("ACPI tables")
	listTables()
	tell("local APIC")
	initAPIC(&cpus[0])
	readACPI()
	resetOthers()
	initNodes()
	cpus[0].join()
	tscBase = entryTSC
	tell("clock")
	setTimerFrequencies(calibrate())
	chooseClock()
	startWall(bootWall())
	seedRandom()
	startTimer()
	initDescriptors()
	buildVDSO()
	cpus[0].online.Store(1)
	nCPU.Store(1)
	tell("interrupts")
	initInterrupts()
	tell("other processors")
	startCPUs()
	endMicrocode()
	refineTSC()
	tell("Go")
	resume(firstThread())
}

// checkProcessor refuses a processor that lacks what the nucleus is built on.
func checkProcessor() {
	undoSetup()
	_, _, ecx, edx := reg.CPUID(1, 0)
	if edx&(1<<9) == 0 {
		fatal("boot: the processor has no local APIC (CPUID 1 EDX bit 9)")
	}
	haveXSAVE = ecx&(1<<26) != 0
	max, _, _, _ := reg.CPUID(0, 0)
	if max >= 7 {
		_, ebx, _, _ := reg.CPUID(7, 0)
		if ebx&1 != 0 {
			return
		}
	}
	advice := "Ringo needs an Intel processor from 2012 on or an AMD processor from 2014 on"
	if h, ok := Hypervisor(); ok {
		advice = h.ProcessorAdvice()
	}
	beginReport()
	earlyPrint("boot: the processor lacks FSGSBASE (CPUID 7 EBX bit 0); ")
	earlyPrint(advice)
	earlyPrint("\n")
	finish()
}

// initFrames makes all RAM below 4 GiB that nothing occupies allocatable; the
// rest follows when the direct map covers it (growFrames).
func initFrames() {
	if warm.started {
		initFirstFrames()
		return
	}
	frameTop = min(ramTop(), lowTop)
	need := frameBytes(frameTop)
	at := findRoom(need, 0, lowTop)
	if at == 0 {
		fatal("boot: no room for the frame table below 4 GiB: the machine needs at least 64 MiB of memory")
	}
	frameByte = physPtr(at)
	clearBytes(frameByte, uintptr(need))
	addFree(at, at+need, 0, lowTop)
}

// lowTop is the end of the memory that the boot trampoline maps.
const lowTop = phys(4 << 30)

// ramTop is the end of the highest RAM.
func ramTop() (top phys) {
	for i := 0; i < bootInfo.nRanges; i++ {
		if r := &bootInfo.ranges[i]; r.kind == e820RAM {
			top = max(top, r.to)
		}
	}
	return top
}

// frameBytes is the size of the frame table for memory up to top, in whole frames.
func frameBytes(top phys) phys { return (top>>pageShift + pageSize - 1) &^ (pageSize - 1) }

// growFrames makes the RAM above 4 GiB allocatable. The frame table for it lies above 4 GiB too, since a large
// machine's table has no room below.
func growFrames() {
	top, low := ramTop(), frameBytes(frameTop)
	if top <= frameTop {
		return
	}
	need := frameBytes(top)
	at := findRoom(need, lowTop, directSize)
	if at == 0 {
		earlyPrint("nucleus: no room for the frame table above 4 GiB: memory there is not used\n")
		return
	}
	old := frameByte
	copyBytes(physPtr(at), old, uintptr(low))
	clearBytes(physPtr(at+low), uintptr(need-low))
	frameByte, frameTop = physPtr(at), top
	addFrames(phys(old-directOff), phys(old-directOff)+low)
	addFree(at, at+need, lowTop, directSize)
}

// addFree frees the part of RAM in [low, high) except for [skipFrom, skipTo).
func addFree(skipFrom, skipTo, low, high phys) {
	add := func(from, to phys) {
		from, to = max(from, low), min(to, high)
		if from < to {
			addFrames(from, to)
		}
	}
	eachFree(func(from, to phys) {
		add(from, min(to, max(from, skipFrom)))
		add(max(from, min(to, skipTo)), to)
	})
}

// findRoom finds n free bytes in [low, high), at the end of the first free range that is large enough,
// or returns 0.
func findRoom(n, low, high phys) (at phys) {
	eachFree(func(from, to phys) {
		from, to = max(from, low), min(to, high)
		if at == 0 && to > from && to-from > n {
			at = to - n
		}
	})
	return at
}

// initTables builds the program's own page tables: the image by segments with
// W or X but not both, and all RAM in the direct map.
func initTables() {
	rootTable = allocFrame()
	if rootTable == 0 {
		fatal("boot: no memory for page tables")
	}
	h := &bootInfo.hand
	_, _, _, edx := reg.CPUID(0x80000001, 0)
	huge := edx&(1<<26) != 0
	for i := range h.Segments {
		mapSegment(&h.Segments[i])
	}
	if !mapImageAlias() || !mapMemory(huge) {
		fatal("boot: no memory for the direct map")
	}
	reg.WriteMSR(x86.MSREFER, reg.ReadMSR(x86.MSREFER)|x86.EFERNXE|x86.EFERSCE)
	reg.WriteCR3(uint64(rootTable))
	if warm.started {
		adoptFrames()
	} else {
		growFrames()
		noteFrameTable()
	}
}

func mapSegment(s *segment) {
	h := &bootInfo.hand
	flags := uint64(pteNX)
	prot := uint32(1)
	switch {
	case s.Size == 0:
		return
	case s.Flags&segmentW != 0:
		flags |= pteRW
		prot = 3
	case s.Flags&segmentX != 0:
		flags = 0
		prot = 5
	}
	from := uintptr(s.Virt) &^ (pageSize - 1)
	to := (uintptr(s.Virt+s.Size) + pageSize - 1) &^ (pageSize - 1)
	for v := from; v < to; v += pageSize {
		frame := phys(h.ImagePhys + uint64(v) - h.ImageVirt)
		if s.Virt >= h.ImageVirt+h.ImageSize { // see entry.Segment
			frame = allocFrame()
		}
		if frame == 0 || !mapPage(v, frame, 0, flags) {
			fatal("boot: no memory to map the image")
		}
	}
	insertRegion(from, to, prot, 1)
}

// Stack of the first thread, in bytes, and where it ends.
const (
	firstStack    = 256 << 10
	firstStackTop = 0x00007ffffffde000
)

// firstThread makes the thread that runs the Go runtime's entry point, with the arguments, environment
// and auxiliary vector that Linux would pass.
func firstThread() *Thread {
	id := newThread()
	if id == 0 {
		fatal("boot: no memory for the first thread")
	}
	t := threadAt(id)
	if !insertRegion(firstStackTop-firstStack, firstStackTop, 3, 0) {
		fatal("boot: no room for the first stack")
	}
	t.Regs.RSP = uint64(buildArgs(firstStackTop))
	t.Regs.RIP = uint64(runtimeEntry())
	t.frame = frameSyscall
	c := &cpus[0]
	c.current = uintptr(unsafe.Pointer(t))
	return c.dispatch(t)
}

// initXSAVE is the vector state of a new thread: everything in its initial
// configuration, x87 and SSE exceptions masked.
var initXSAVE = [576]byte{0: 0x7f, 1: 0x03, 24: 0x80, 25: 0x1f}
