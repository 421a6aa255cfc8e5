package nucleus

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"

	"ringo/memory"
	"ringo/nucleus/reg"
	"ringo/x86/posted"
)

// What ordinary Go code may ask of the nucleus.

// Kick wakes a guest from Go code. If the guest's owner is running Go, which is where most interrupts of devices come
// from, the guest sees the flag at its next entry. So does a guest that waits for a CPU, unless the host wants its
// thread back.
func (g *Guest) Kick() {
	g.kicked.Store(1)
	state := g.state.Load()
	if state == guestIdle {
		return
	}
	thisThread().asks(g.thread)
	if state != guestRunnable || guestWantedFn(g) {
		syscall.RawSyscall(callGuestKick, uintptr(unsafe.Pointer(g)), 0, 0)
	}
}

// Interrupt wakes a guest for an interrupt of a device model. Unlike a Kick it may be delayed for a moment while g
// runs.
func (g *Guest) Interrupt() {
	g.kicked.Store(1)
	if state := g.state.Load(); state != guestIdle && (state != guestRunning || !g.coalesced()) {
		g.Kick()
	}
}

// NotifyFromGo sends the notification of a posted interrupt from Go code. It runs in the nucleus, so the caller cannot
// be preempted halfway.
func NotifyFromGo(d *posted.Descriptor) (done bool) {
	r, _, _ := syscall.RawSyscall(callNotify, uintptr(unsafe.Pointer(d)), 0, 0)
	return r != 0
}

var eachCPU sync.Mutex

// OnEachCPU runs f on every CPU, in the nucleus and by its rules, and returns
// when all have run it.
func OnEachCPU(f func()) {
	eachCPU.Lock()
	defer eachCPU.Unlock()
	callFn = f
	syscall.RawSyscall(callEachCPU, 0, 0, 0)
}

// OnCPU runs f on the CPU with a number, under the rules of OnEachCPU. It disturbs no other CPU.
func OnCPU(f func(), cpu uint32) { onCPUs(f, cpu, cpu) }

// onCPUs runs f on two CPUs at once.
func onCPUs(f func(), a, b uint32) {
	eachCPU.Lock()
	defer eachCPU.Unlock()
	callFn = f
	syscall.RawSyscall(callSomeCPUs, uintptr(a), uintptr(b), 0)
}

// TSC reads the host's time stamp counter.
func TSC() uint64 { return reg.ReadTSC() }

// TSCFrequency is the host's TSC frequency in Hz.
func TSCFrequency() uint64 { return tscHz }

// VendorWords are a backend's own words of a CPU, in the nucleus's record of it.
type VendorWords [32]uint64

// VendorCPU is the backend's own words of the calling CPU; nucleus code only.
func VendorCPU() *VendorWords { return &thisCPU().Vendor }

// VendorOf is the backend's own words of any CPU.
func VendorOf(cpu uint32) *VendorWords { return &cpus[cpu].Vendor }

// HostXCR0 is the XCR0 under which the host's threads run, 0 without XSAVE.
func HostXCR0() uint64 { return hostXCR0 }

// Frames returns host memory outside the Go heap.
func Frames() memory.PageAllocator { return frames{} }

type frames struct{}

func (frames) Alloc(s memory.PageSize) (memory.HPA, error) {
	return AllocContiguous(uint64(s))
}

func (frames) Free(p memory.HPA, s memory.PageSize) { FreeContiguous(p, uint64(s)) }

// Split implements memory.PageAllocator. The buddy allocator records nothing of blocks that are out.
func (frames) Split(memory.HPA) bool { return true }

func (frames) Pointer(p memory.HPA) unsafe.Pointer { return unsafe.Pointer(physPtr(p)) }

// AllocContiguous returns n bytes of zeroed host memory in one piece, rounded up
// to a power of two and aligned to it.
func AllocContiguous(n uint64) (memory.HPA, error) { return AllocBelow(n, 0) }

// FreeContiguous frees the result of AllocContiguous for the same n.
func FreeContiguous(p memory.HPA, n uint64) {
	syscall.RawSyscall(callFreeBlock, uintptr(p), uintptr(orderFor(n)), 0)
}

// MapMMIO returns an uncached mapping of n bytes of device registers.
func MapMMIO(p memory.HPA, n uintptr) (unsafe.Pointer, error) { return mapDevice(p, n, uncached) }

// MapFramebuffer maps device memory with write-combining.
func MapFramebuffer(p memory.HPA, n uintptr) (unsafe.Pointer, error) {
	return mapDevice(p, n, writeCombining)
}

func mapDevice(p memory.HPA, n, memoryType uintptr) (unsafe.Pointer, error) {
	v, _, _ := syscall.RawSyscall(callMapMMIO, uintptr(p), n, memoryType)
	if v == 0 {
		return nil, fmt.Errorf("map device registers at %#x: %w", uint64(p), memory.ErrNoFrames)
	}
	return unsafe.Pointer(v), nil
}

// PowerOff switches the machine off.
func PowerOff() {
	endKept()
	syscall.RawSyscall(callPowerOff, 0, 0, 0)
}

// Reboot restarts the machine.
func Reboot() {
	endKept()
	syscall.RawSyscall(callReboot, 0, 0, 0)
}

// Bundle is the file that the loader put beside the image (the initrd).
func Bundle() []byte {
	r := &bootInfo.initrd
	if r.to <= r.from {
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(physPtr(r.from))), int(r.to-r.from))
}

// BootedByUEFI reports whether the boot loader ran under UEFI.
func BootedByUEFI() bool { return bootInfo.uefi }

// MemoryInfo is the host's memory, in bytes.
type MemoryInfo struct {
	Total, Free uint64 // frames, guests' included
	Kept        uint64 // frames that a warm restart has kept for guests, and that none has claimed yet
	Heap        uint64 // pages of the Go program touched so far
}

// Memory returns how much memory the host has.
func Memory() MemoryInfo {
	return MemoryInfo{frameTotal.Load() * pageSize, frameFree.Load() * pageSize, frameKept.Load() * pageSize, uint64(spaceRSS.Load()) * pageSize}
}

// SinceEntry is the time in TSC ticks since the image's first instruction.
func SinceEntry() uint64 { return reg.ReadTSC() - entryTSC }

// CPUStats are the counters of one CPU since its start; times are TSC ticks.
type CPUStats struct {
	Idle, Host, Guest                            uint64
	Syscalls, Interrupts, Faults, Switches, NMIs uint64
	DeepIdles                                    uint64 // entries into the deep C-state
}

// StatsOf returns the live counters of a CPU.
func StatsOf(cpu int) CPUStats {
	s := &cpus[cpu].stats
	idle := s.IdleTicks
	if since := s.IdleSince; since != 0 {
		idle += reg.ReadTSC() - since // the present rest counts too
	}
	guest := s.GuestTicks
	if c := &cpus[cpu]; atomic.LoadUintptr(&c.guest) != 0 && c.quick == 0 {
		guest += reg.ReadTSC() - c.guestStart // and the present turn
	}
	return CPUStats{
		Idle: idle, Host: s.HostTicks, Guest: guest,
		Syscalls: s.Syscalls, Interrupts: s.Interrupts, Faults: s.Faults, Switches: s.Switches, NMIs: s.NMIs,
		DeepIdles: s.DeepIdles,
	}
}

// RebootOnPanic says whether the machine restarts after a fatal failure; if
// not, it halts. The option panic= of the command line sets it at boot.
func RebootOnPanic(on bool) { options.rebootOnPanic = options.rebootOnPanic || on }

// StoredOptions returns the boot options that came with the image instead of from the boot loader.
func StoredOptions() string {
	return strings.TrimSpace(string(bootInfo.cmdline[bootInfo.nLoader:bootInfo.nCmdline]))
}
