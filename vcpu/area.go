package vcpu

import (
	"sync/atomic"
	"unsafe"

	"ringo/memory"
	"ringo/x86"
	"ringo/x86/posted"
)

// Requests that other CPUs leave in Area.Request before a Kick.
const (
	RequestExit    = 1 << iota // return to Go with KindKick
	RequestNMI                 // deliver an NMI
	RequestINIT                // INIT was received
	RequestSIPI                // a start-up IPI was received; vector in Area.SIPI
	RequestFlush               // forget the guest's own cached translations
	RequestNextNMI             // deliver another NMI after RequestNMI's

	RequestNMIs = RequestNMI | RequestNextNMI
)

// MaxVCPUs bounds the vCPUs of one VM.
const MaxVCPUs = 256

// CPUIDEntries is the size of the CPUID table in Area.
const CPUIDEntries = 100

// CPUIDEntry is one answer to CPUID. A leaf whose answer depends on live
// state (OSXSAVE, the APIC ID, XCR0's size) is marked Slow or patched by the
// owner when that state changes.
type CPUIDEntry struct {
	Leaf, Subleaf      uint32
	Match              uint32 // 1: Subleaf matters; 0: any subleaf
	Slow               uint32 // 1: take it to Go (KindCPUID)
	EAX, EBX, ECX, EDX uint32
}

// APIC register indices: the register's offset in the xAPIC page divided by
// 16, which is also its x2APIC MSR less 800H (SDM volume 3A, table "Local
// APIC Register Address Map").
const (
	APICID         = 0x02
	APICVersion    = 0x03
	APICTPR        = 0x08
	APICPPR        = 0x0A
	APICEOI        = 0x0B
	APICLDR        = 0x0D
	APICDFR        = 0x0E
	APICSVR        = 0x0F
	APICISR        = 0x10 // to 0x17
	APICTMR        = 0x18 // to 0x1F
	APICIRR        = 0x20 // to 0x27
	APICESR        = 0x28
	APICLVTCMCI    = 0x2F
	APICICR        = 0x30 // low half; 0x31 high half in xAPIC mode
	APICICRHigh    = 0x31
	APICLVTTimer   = 0x32
	APICLVTThermal = 0x33
	APICLVTPerf    = 0x34
	APICLVTLINT0   = 0x35
	APICLVTLINT1   = 0x36
	APICLVTError   = 0x37
	APICInitCount  = 0x38
	APICCurCount   = 0x39
	APICDivide     = 0x3E
	APICSelfIPI    = 0x3F
)

// APICPage is a local APIC's registers as the xAPIC lays them out: each
// register is the first word of 16 bytes. TMR words are changed by any CPU with
// atomic operations; everything else belongs to the vCPU, IRR too, because a
// processor that delivers interrupts by itself changes it without a lock: others
// post to Area.Posted.
type APICPage [256][4]uint32

// Reg is a register's word.
func (p *APICPage) Reg(i uint32) *uint32 { return &p[i&0xff][0] }

// Area is the memory of one vCPU that the fast path, the backend and the
// device models share. It holds no Go pointer and lives in frames outside the
// Go heap, so that the nucleus can touch it with no P. While the vCPU runs it
// belongs to the CPU that runs it; fields marked "any CPU" are atomic.
type Area struct {
	// APIC is first: hardware that virtualizes the APIC wants it page-aligned.
	APIC APICPage

	// Request, SIPI and PendingIRQ are written by any CPU.
	Request    atomic.Uint32
	SIPI       atomic.Uint32 // start-up vector
	PendingIRQ atomic.Uint32 // not 0 after a bit was set in IRR or Posted: look again
	ExtINT     atomic.Uint32 // 1 while the PIC's INTR line is up (Go acknowledges)
	// Posted are interrupts on their way to IRR, a bit for each vector (any CPU).
	Posted [8]atomic.Uint32
	_      [4]uint32
	// Descriptor takes interrupts on the way past the loop, where the processor
	// does that (any CPU, see its methods). It is aligned to its size.
	Descriptor posted.Descriptor

	// GPR, RIP and RFLAGS are the truth while the vCPU is outside Run;
	// inside, RAX, RSP, RIP and RFLAGS live in the vendor's structure.
	GPR    [x86.NumGPR]uint64
	RIP    uint64
	RFLAGS uint64

	// ID is the vCPU's number. Its APIC ID is APICID.
	ID uint32
	// Activity is an x86.Activity.
	Activity uint32
	// APICBase is IA32_APIC_BASE.
	APICBase uint64
	// TimerTSC is the host TSC at which the local APIC timer fires, 0 if not
	// armed. TimerArm is the host TSC at which it was armed.
	TimerTSC uint64
	TimerArm uint64
	// TimerPeriod is the period in host TSC ticks in periodic mode, or 0.
	TimerPeriod uint64
	// LVTTimer, InitCount and Divide are the registers by which the timer runs.
	// On the page a processor that serves the APIC may have stored newer ones,
	// of which apic.Written has still to be told.
	LVTTimer, InitCount, Divide uint32
	// TSCDeadline is the guest's IA32_TSC_DEADLINE.
	TSCDeadline uint64
	// TSCOffset is added to the host's TSC, scaled by VMArea.TSCRatio, to give
	// the guest's: GuestTSC and SetGuestTSC in tsc.go.
	TSCOffset uint64
	// TSCAdjust is the guest's IA32_TSC_ADJUST. It moves with TSCOffset.
	TSCAdjust uint64

	// Sched is for the backend: where the nucleus keeps this vCPU.
	Sched uintptr
	// VM is the address of the VMArea.
	VM uintptr

	// Counters of exits, by Kind, and of those finished in the fast path.
	Exits [NumKinds]uint64
	Fast  [NumKinds]uint64
	// GuestTicks and HostTicks are TSC ticks spent inside and for the guest.
	GuestTicks, HostTicks uint64
	// Moves counts how often the vCPU went on on another CPU than before, and
	// Recalls how many of these times that CPU still held its state and was
	// made to give it up (VT-x).
	Moves, Recalls uint64

	NumCPUID uint32
	CPUID    [CPUIDEntries]CPUIDEntry

	// TimerPaid is the host TSC up to which the one-shot and TSC-deadline timer
	// has used up the interrupts that it may have: package apic.
	TimerPaid uint64

	// ReportHalts makes Run return KindHLT instead of halting.
	ReportHalts bool

	// PVEOI is the guest's MSR_KVM_PV_EOI_EN. A backend is free never to set the flag there.
	PVEOI uint64
	// EOIAssist is the same for Hyper-V's VP assist page, in the same format. It comes first.
	EOIAssist uint64

	// HyperV has the parts of Hyper-V's interface that the loop serves (any CPU).
	HyperV atomic.Uint32
	// AutoEOI has a bit for each vector that never enters ISR. HasAutoEOI is 1 if there is any.
	HasAutoEOI uint32
	AutoEOI    [8]uint32

	// Parked is 1 while the vCPU waits for a page of its guest (any CPU; a Kick follows its end). It then
	// halts whatever is pending, and leaves Run only for requests and the deadline.
	Parked atomic.Uint32

	// ReflectedExits counts L2's exits to L1, and ShadowFaults the pages entered in shadow tables.
	ReflectedExits, ShadowFaults uint64

	// APICID is the x2APIC ID, as VMArea.Cores gives it.
	APICID uint32
}

// Bits of Area.HyperV.
const (
	HyperVAPIC  = 1 << iota // the synthetic MSRs for EOI, ICR and TPR exist
	HyperVCalls             // hypercalls are Hyper-V's, not KVM's
)

// EOIFlag returns where the guest wants the flag of a paravirtual EOI, as PVEOI has it.
func (a *Area) EOIFlag() uint64 {
	if a.EOIAssist != 0 {
		return a.EOIAssist
	}
	return a.PVEOI
}

// PostNMI asks for an NMI, from any CPU; the vCPU is to be woken. One more is held
// until the first has been served, as a processor does; others are lost.
func (a *Area) PostNMI() {
	if a.Request.Or(RequestNMI)&RequestNMI != 0 {
		a.Request.Or(RequestNextNMI)
	}
}

// HeldNMIs returns how many NMIs wait in a vCPU, if some waited before and requests has new ones as bits of
// RequestNMIs. At most one waits while another is served (blocked), and else two.
func HeldNMIs(some uint8, requests uint32, blocked bool) uint8 {
	some += uint8(requests/RequestNMI&1 + requests/RequestNextNMI&1)
	if blocked {
		return min(some, 1)
	}
	return min(some, 2)
}

// VMArea returns the VM's shared memory, or nil for an Area that is in no VM.
func (a *Area) VMArea() *VMArea {
	return *(**VMArea)(unsafe.Pointer(&a.VM))
}

// VMArea is the pointer-free memory that the vCPUs of one VM share.
type VMArea struct {
	NumVCPUs uint32
	// X2APICBroadcast and the like need every vCPU: Areas holds the address
	// of each Area, by vCPU number.
	Areas [MaxVCPUs]uintptr
	// RunUntil is the host TSC after which no vCPU of this VM may enter the
	// guest, 0 for none (any CPU).
	RunUntil atomic.Uint64
	// Stage2Generation is the generation that Stage2 has reached (any CPU).
	Stage2Generation atomic.Uint64
	// APICAccess reports whether stage 2 has the APIC-access page (VT-x, any CPU).
	APICAccess atomic.Uint32
	// CR4 are the bits that guests may set in CR4 without asking: a MOV that sets
	// another one is KindCR. It is set before the VM first runs.
	CR4 uint64
	// TSCPerSec is the host's TSC frequency in Hz; APIC timer ticks are 1 ns.
	TSCPerSec uint64
	// TSCRatio is how many ticks the guests' TSCs advance in one of the host's,
	// with TSCFraction fraction bits; 0 stands for 1. It is set before the VM
	// first runs, and only where Caps.TSCScaling says that it has an effect.
	TSCRatio uint64
	// Memory reads guest RAM for the loop.
	Memory memory.Walker
	// Shadow is used by a NestingVM.
	Shadow memory.ShadowState
	// Cores determines the APIC IDs, which must be below MaxVCPUs. It is set before the first vCPU is made.
	Cores x86.CoresPerSocket
	// byAPICID is Areas by APIC ID.
	byAPICID [MaxVCPUs]uintptr
}

// WithAPICID returns the Area of the vCPU that has an APIC ID, or nil.
func (v *VMArea) WithAPICID(id uint32) *Area {
	if id >= MaxVCPUs {
		return nil
	}
	return *(**Area)(unsafe.Pointer(&v.byAPICID[id]))
}

// Vcpu returns the Area of vCPU i, or nil.
func (v *VMArea) Vcpu(i uint32) *Area {
	if i >= v.NumVCPUs || i >= MaxVCPUs || v.Areas[i] == 0 {
		return nil
	}
	return *(**Area)(unsafe.Pointer(&v.Areas[i]))
}

// Put registers a as the Area of vCPU a.ID, which is below MaxVCPUs. It does not keep a alive.
func (v *VMArea) Put(a *Area) {
	v.Areas[a.ID] = uintptr(unsafe.Pointer(a))
	v.byAPICID[a.APICID] = uintptr(unsafe.Pointer(a))
	v.NumVCPUs = max(v.NumVCPUs, a.ID+1)
}

// Remove takes a out again.
func (v *VMArea) Remove(a *Area) {
	v.Areas[a.ID] = 0
	v.byAPICID[a.APICID] = 0
}
