package nucleus

import (
	"errors"
	"math/bits"
	"slices"
	"sync"
	"syscall"
	"unsafe"

	"ringo/memory"
	"ringo/nucleus/reg"
)

// Why a machine cannot restart warm.
var (
	ErrWarmOff   = errors.New("it has booted with live=off, which is the default below 3 GiB of RAM, or it lacks room below 4 GiB")
	ErrWarmClock = errors.New("its clock is not the processor's time stamp counter")
	errMasters   = errors.New("it has more PCI functions that use DMA than Ringo can stop")
)

var masters struct {
	sync.Mutex
	overflow bool
}

// CheckWarm returns why the machine cannot restart warm, or nil.
func CheckWarm() error {
	masters.Lock()
	defer masters.Unlock()
	switch {
	case warm.base == 0:
		return ErrWarmOff
	case reg.TimerIsClock():
		return ErrWarmClock
	case masters.overflow:
		return errMasters
	}
	return nil
}

// NoteBusMaster has a warm restart end the DMA of the PCI function whose command register is mapped at an address.
func NoteBusMaster(command unsafe.Pointer) { noteBusMaster(uintptr(command)) }

// NoteBusMasterAtPort does so for the function whose command register a value of port CF8H selects.
func NoteBusMasterAtPort(selector uint32) { noteBusMaster(uintptr(selector)) }

func noteBusMaster(at uintptr) {
	masters.Lock()
	defer masters.Unlock()
	switch n := busMasters.n.Load(); {
	case warm.base == 0 || slices.Contains(busMasters.list[:n], at):
	case int(n) == len(busMasters.list):
		masters.overflow, warm.afterExit = true, false
	default:
		busMasters.list[n] = at
		busMasters.n.Store(n + 1)
	}
}

// WarmStart is what the last start has handed over.
type WarmStart struct {
	// Records is the first frame of the node's records; 0 if there are none.
	Records memory.HPA
	// CanFallBack says that this start is a live update, and that the last image is still in memory.
	CanFallBack bool
	// FellBack says that this image has written them for another, which has failed.
	FellBack bool
}

// HandedOver returns the zero value after a cold boot.
func HandedOver() WarmStart {
	if !warm.started {
		return WarmStart{}
	}
	r := root()
	return WarmStart{Records: r.records, CanFallBack: r.fallback.to != 0, FellBack: r.fellBack != 0}
}

// SpendRecords makes sure that no later start reads the records again. It comes before any guest continues.
func SpendRecords() {
	if warm.started {
		r := root()
		r.records, r.fellBack = 0, 0
	}
}

// ForgetLastImage gives up the image that a live update has replaced. It comes before any write to SpareArea.
func ForgetLastImage() {
	if warm.started {
		root().fallback = span{}
	}
}

// StopDMA ends the DMA of all PCI functions, as the jump does.
func StopDMA() { stopDMA() }

// FallBack restarts into the image that has written the records. It returns if there is none, or if they are spent.
func FallBack() {
	if HandedOver().CanFallBack {
		syscall.RawSyscall(callFallBack, 0, 0, 0)
	}
}

// SpareArea returns the memory for another image. CheckWarm must have passed.
func SpareArea() []byte {
	a := spareArea()
	return unsafe.Slice((*byte)(unsafe.Pointer(physPtr(a.from))), a.to-a.from)
}

// LoaderCommandLine returns the command line without the options that have come with the image.
func LoaderCommandLine() string { return string(bootInfo.cmdline[:bootInfo.nLoader]) }

// RestartWarm enters the running image again, and hands it the held frames. It does not return.
func RestartWarm(records memory.HPA) {
	root().records = records
	endKept()
	syscall.RawSyscall(callRestartWarm, 0, 0, 0)
}

// RestartIntoLast does the same with the image that a live update has replaced. It returns if there is none.
func RestartIntoLast(records memory.HPA) {
	if HandedOver().CanFallBack {
		root().records = records
		endKept()
		FallBack()
	}
}

// RestartIntoSpare does the same with the image in SpareArea, which gets a command line.
func RestartIntoSpare(records memory.HPA, commandLine string) {
	next := unsafe.Slice((*byte)(unsafe.Pointer(physPtr(warm.base+warmNextCommand))), pageSize)
	clear(next)
	copy(next[:pageSize-1], commandLine)
	root().records = records
	endKept()
	syscall.RawSyscall(callRestartInto, 0, 0, 0)
}

// RestartWarmAfterExit lets a reboot after a fatal error of Go skip the firmware, if the machine can. The running image
// must be the one that the boot loader would choose.
func RestartWarmAfterExit(on bool) { warm.afterExit = on && CheckWarm() == nil }

// Keeper returns the frame allocator's side of a warm restart.
func Keeper() memory.Keeper { return frames{} }

func markOf(kind uint8, s memory.PageSize) uint8 { return kind | uint8(orderFor(uint64(s))) }

// Hold implements memory.Keeper. Nobody else writes the mark of an allocated block.
func (frames) Hold(p memory.HPA, s memory.PageSize) { *headByte(p) = markOf(headHeld, s) }

// HoldPages implements memory.Keeper.
func (frames) HoldPages(pages *memory.PageFrames) {
	marks := frameMarks()
	for _, p := range pages {
		if p != 0 {
			marks[p>>pageShift] = headHeld
		}
	}
}

// frameMarks returns the frame table. The mark of a block of one page has the order 0.
func frameMarks() []uint8 { return unsafe.Slice(headByte(0), frameTop>>pageShift) }

// IsKept implements memory.Keeper.
func (frames) IsKept(p memory.HPA, s memory.PageSize) bool {
	return p < frameTop && uint64(p)&(uint64(s)-1) == 0 && *headByte(p) == markOf(headKept, s)
}

// Claim implements memory.Keeper.
func (f frames) Claim(p memory.HPA, s memory.PageSize) bool {
	if !f.IsKept(p, s) {
		return false
	}
	f.Hold(p, s) // for a fallback
	frameKept.Add(-(uint64(s) / pageSize))
	return true
}

// ClaimPages implements memory.Keeper.
func (frames) ClaimPages(pages *memory.PageFrames) (claimed int, ok bool) {
	marks := frameMarks()
	for i, p := range pages {
		if p == 0 {
			continue
		}
		frame := bits.RotateLeft64(uint64(p), -pageShift) // beyond the table unless p is aligned
		if frame >= uint64(len(marks)) || marks[frame] != headKept {
			unclaim(pages[:i])
			return 0, false
		}
		marks[frame] = headHeld // for a fallback
		claimed++
	}
	frameKept.Add(-uint64(claimed))
	return claimed, true
}

func unclaim(pages []memory.HPA) {
	for _, p := range pages {
		if p != 0 {
			*headByte(p) = headKept
		}
	}
}

// Release implements memory.Keeper.
func (frames) Release() {
	for p := phys(0); p < frameTop; p += sweepStep {
		syscall.RawSyscall(callSweepMarks, uintptr(p), 0, 0)
	}
}
