package svm

import (
	"sync/atomic"
	"unsafe"

	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/code"
	"ringo/vcpu/loop"
	"ringo/x86"
)

const pageSize = 4096

// vcpuMem is the memory of one vCPU: contiguous frames outside the Go heap,
// zeroed at first. It holds no Go pointer. The nucleus knows it by its first
// field; entry_amd64.s and fpu_amd64.s know the offsets of the others.
type vcpuMem struct {
	vcpuHead
	_ [pageSize - unsafe.Sizeof(vcpuHead{})]byte

	// xsave is the guest's extended state in XSAVE's standard format. While
	// the vCPU is loaded on a CPU only XMM0 to XMM15 in it are up to date:
	// the exit stub stores them there.
	xsave [x86.XSAVESize]byte
	vmcb  VMCB
	area  vcpu.Area
	code  code.Cache
}

// vcpuHead is the backend's own part, at most a page.
type vcpuHead struct {
	guest nucleus.Guest

	// vmcbPA and hostPA are host-physical addresses for the stubs: the guest's
	// VMCB, and the one that holds the VMSAVE state of the host on this CPU.
	vmcbPA, hostPA uint64
	// saveMask are the state components that xsave holds: the host's XCR0, cut
	// to what fits. 0 stands for a processor without XSAVE.
	saveMask uint64
	mxcsr    uint32 // bits of MXCSR that the processor has

	xcr0, xss uint64
	tscAux    uint64
	specCtrl  uint64    // for ssbd.go; else the VMCB has it
	dr        [4]uint64 // DR0 to DR3 while not live

	id   uint64 // distinguishes vCPUs of all VMs, never 0
	asid guestASID
	// ack is the generation of the stage-2 table that asid knows; active is 1
	// inside the run function. Any CPU reads them.
	ack    atomic.Uint64
	active atomic.Uint32

	// entered and left are the TSC at the last entry and at its exit; now is
	// the latest TSC value known, good enough for timers and deadlines.
	entered, left, now uint64
	// times is what guest.WakeTSC was made of.
	times loop.Times

	// shadowAt is the complement of RIP if the guest was entered in an interrupt
	// shadow, else 0.
	shadowAt uint64

	loaded   uint8 // guest extended state is in the registers
	drLive   uint8 // DR0 to DR3 are in the registers
	window   uint8 // Go wants an exit when interrupts open
	rearm    uint8 // guest.WakeTSC has changed
	usesSSBD uint8 // the guest has VIRT_SPEC_CTRL, as it has set it: ssbd.go
	busy     uint8 // prepare has to look at everything, not only at what other CPUs change
	features uint32

	// event is the EVENTINJ value for the next entry, or 0; inject.go.
	event        uint64
	eventCR2     uint64 // loaded with a #PF when eventHasCR2
	eventRIP     uint64 // return address of a software event
	eventHasCR2  uint8
	eventSoft    uint8 // event is a software event that Go or re-delivery put there
	injectedSoft uint8 // so was the event of the last entry
	tripleFault  uint8 // an exception met #DF
	pulled       uint8 // event is of the APIC's, if offerAPIC
	offered      uint8 // the last entry's virtual interrupt; tcg_offer.go

	nmi   nmiState
	step  stepState
	pvEOI pvEOI

	// reason is what the run function left to Go, and reasonData its number.
	reason     reason
	again      uint8 // handle the last exit again: Go has found resumeLen
	resumeLen  uint8
	reasonData uint64

	// foreign says that the VM acts foreign. sysenterESP and sysenterEIP are
	// the guest's then: the processor keeps 32 bits of them.
	foreign                  uint8
	sysenterESP, sysenterEIP uint64

	hiddenCR0  uint64 // cr0.go
	hiddenCR4  uint64 // cr4.go
	hiddenEFER uint64 // SVME, unless the guest has set it

	nesting, inL2 bool   // nested_unsafe.go
	codeTag       uint64 // part of code.Place.Mode

	cpuidHint loop.CPUIDHints
}

// guestMem is the vcpuMem whose record the nucleus holds.
func guestMem(g *nucleus.Guest) *vcpuMem { return (*vcpuMem)(unsafe.Pointer(g)) }

// areaGuest is the nucleus's record of the vCPU that owns an Area.
func areaGuest(a *vcpu.Area) *nucleus.Guest { return *(**nucleus.Guest)(unsafe.Pointer(&a.Sched)) }

// byteAt is a byte of guest memory, by its address in the direct map.
func byteAt(p uintptr) *uint8 { return (*uint8)(unsafe.Add(nil, p)) }

// perCPU is what the backend keeps for one CPU, in the nucleus's record of it.
type perCPU struct {
	hostVMCB uint64 // host-physical address, 0 until the CPU is enabled
	hostSave uint64 // VM_HSAVE_PA
	hostXCR0 uint64 // 0 where the processor has no XSAVE
	asid     cpuASID
	lastVCPU uint64 // id of the vCPU that ran here last
	tscAux   uint64 // what TSC_AUX holds
	tscRatio uint64 // what TSC_RATIO holds
	number   uint32
	status   uint32 // an enableStatus
	ssbd     uint32 // 1 if speculative store bypass is off for the guest: ssbd.go
	core     uint32 // the lowest number of the CPUs that share the register for that
	apicID   uint32
}

// words is the inverse of cpuRecord.
func (p *perCPU) words() *nucleus.VendorWords { return (*nucleus.VendorWords)(unsafe.Pointer(p)) }

func cpuRecord(words *nucleus.VendorWords) *perCPU { return (*perCPU)(unsafe.Pointer(words)) }
