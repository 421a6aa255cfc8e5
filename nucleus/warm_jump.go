package nucleus

import (
	"sync/atomic"
	"unsafe"

	"ringo/nucleus/reg"
	"ringo/x86"
)

// The jump of a warm restart. Any CPU may decide on it, also in a failure, but only the first can enter an image.

// entry64Offset is the 64-bit entry in an image's head (boot/entry).
const entry64Offset = 0x200

// noJump is the value of jump.target once it is certain that the machine stops in another way.
const noJump = 1

var jump struct {
	target  atomic.Uint64        // the head of the image to enter; 0 while that is not decided
	stopped [MaxCPUs]atomic.Bool // the CPUs that are out of the way
}

// busMasters are the PCI functions that Ringo has allowed DMA. Each is the address of its mapped command register, or
// else the value for port CF8H that selects that register.
var busMasters struct {
	list [4096]uintptr
	n    atomic.Uint32
}

// textPatches has the original of each byte that PatchText has changed.
var textPatches struct {
	list [2048]struct {
		at  uint32
		old uint8
	}
	n int
}

// restartWarm enters the image whose head is at target. It does not return.
func restartWarm(target phys) {
	if self := thisCPU().number + 1; dying.CompareAndSwap(0, self) {
		stopOthers(self)
	}
	jump.target.CompareAndSwap(0, uint64(target))
	stopCPU()
}

// restartInto enters the image in the spare area, which can fall back to the running one.
func restartInto() {
	h := &bootInfo.hand
	root().fallback = span{phys(h.ReservedPhys), phys(h.ReservedPhys + h.ReservedSize)}
	copyCommand(warmLastCommand, warmCommand)
	copyCommand(warmCommand, warmNextCommand)
	restartWarm(spareArea().from)
}

// fallBack enters the image that a live update has replaced, if there are records for it. Otherwise it returns.
func fallBack() {
	if warm.base == 0 || root().fallback.to == 0 || root().records == 0 {
		return
	}
	r := root()
	target := r.fallback.from
	r.fallback, r.fellBack = span{}, 1
	copyCommand(warmCommand, warmLastCommand)
	earlyPrint("going back to the last image\n")
	restartWarm(target)
}

// restartAfterExit starts the image again without its guests, if that is wanted. Otherwise it returns.
func restartAfterExit() {
	if warm.afterExit && options.rebootOnPanic {
		root().records = 0
		earlyPrint("restarting without the firmware\n")
		restartWarm(phys(bootInfo.hand.ReservedPhys))
	}
}

func copyCommand(to, from phys) { copyBytes(physPtr(warm.base+to), physPtr(warm.base+from), pageSize) }

// stopCPU ends the work of the calling CPU for good, once dying is set. The first CPU then makes the jump, if there is one.
func stopCPU() {
	c := thisCPU()
	if guestLeaveFn != nil && reg.ReadCR4()&x86.CR4VMXE != 0 {
		guestLeaveFn(&c.Vendor) // the processor might write its copy of a VMCS into the next start's memory
	}
	leaveVMX()
	if c.number != 0 || warm.base == 0 {
		jump.stopped[c.number].Store(true)
		haltForever()
	}
	for jump.target.Load() == 0 {
		pause()
	}
	if jump.target.Load() == noJump {
		haltForever()
	}
	enterImage(phys(jump.target.Load()))
}

func enterImage(head phys) {
	if nCPU.Load() > 0 { // else this start has failed before it had an APIC or a clock
		stopMachine()
	}
	stopDMA()
	r := root()
	for i := range retired {
		r.retired[i] = retired[i].Load()
	}
	r.sum = r.checksum()

	reg.WriteCR0(reg.ReadCR0() &^ x86.CR0WP)
	for i := textPatches.n - 1; i >= 0; i-- {
		store8(uintptr(textPatches.list[i].at), textPatches.list[i].old)
	}

	// The stub changes the page tables under its feet, so it runs at an address that both have.
	tables := warm.base + warmTables
	buildIdentityTables(tables)
	*(*uint64)(unsafe.Pointer(physPtr(phys(reg.ReadCR3()&pteAddr)) + warmIdentitySlot*8)) = uint64(tables+pageSize) | pteP | pteRW
	h := &bootInfo.hand
	stub := uintptr(0xffff<<48|warmIdentitySlot<<39) + uintptr(h.ImagePhys+uint64(jumpStubAddr())-h.ImageVirt)
	jumpThrough(stub, uintptr(tables), uintptr(head+entry64Offset), uintptr(warm.base+warmParams))
}

// stopMachine resets the other CPUs, which would otherwise halt in memory that the next start reuses.
func stopMachine() {
	end := after(1_000_000_000)
	for i := uint32(1); i < nCPU.Load(); i++ {
		for ; !jump.stopped[i].Load(); pause() {
			if reg.ReadTSC() > end {
				earlyPrint("a processor does not stop; rebooting\n")
				reboot()
			}
		}
	}
	resetOthers()
	apicWrite(apicLVTTimer, lvtMasked|vectorTimer)
	for range 16 { // one for each priority at which an interrupt may be in service
		apicWrite(apicEOI, 0)
	}
	r := root()
	r.wallTSC = reg.ReadTSC()
	r.wall = wallTime(nanotime())
}

func stopDMA() {
	const busMaster, dataPort = 1 << 2, 0xcfc
	for _, at := range busMasters.list[:busMasters.n.Load()] {
		if at >= mmioBase {
			command := (*uint16)(unsafe.Pointer(at))
			*command &^= busMaster
			continue
		}
		reg.Out32(0xcf8, uint32(at))
		reg.Out16(dataPort, reg.In16(dataPort)&^busMaster)
	}
}

// buildIdentityTables maps the first 4 GiB at their own addresses, and again through warmIdentitySlot, in six pages.
func buildIdentityTables(at phys) {
	upmost, pointers, directories := physPtr(at), physPtr(at+pageSize), physPtr(at+2*pageSize)
	clearBytes(upmost, 2*pageSize)
	store64(upmost, uint64(at+pageSize)|pteP|pteRW)
	store64(upmost+warmIdentitySlot*8, uint64(at+pageSize)|pteP|pteRW)
	for i := range uintptr(4) {
		store64(pointers+i*8, uint64(at+phys(2+i)*pageSize)|pteP|pteRW)
	}
	for i := range uintptr(4 * 512) {
		store64(directories+i*8, uint64(i)<<21|pteP|pteRW|ptePS)
	}
}

// jumpThrough runs jumpStub at the address stub. That loads the page tables, and calls a 64-bit entry of the Linux boot
// protocol with its boot_params.
func jumpThrough(stub, tables, entry, params uintptr)

func jumpStub()
func jumpStubAddr() uintptr
