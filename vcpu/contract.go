package vcpu

import (
	"errors"

	"ringo/memory"
	"ringo/x86"
)

var (
	// ErrUnsupported says that this processor lacks what was asked.
	ErrUnsupported = errors.New("not supported by this processor")
	// ErrClosed is returned by every method of a closed VCPU.
	ErrClosed = errors.New("vCPU is closed")
	// ErrInvalidState says that the processor refused the guest state.
	ErrInvalidState = errors.New("the processor refused the guest state")
)

// Backend is one vendor's way to run guests.
type Backend interface {
	Name() string // "svm", "vmx", "fake"
	Caps() Caps
	// EnableCPU turns virtualization on, on every running CPU at once, because a
	// goroutine does not stay on one. It does nothing if that is done already.
	EnableCPU() error
	NewStage2(memory.PageAllocator) (memory.Stage2, error)
	// NewVM makes the memory that a VM's vCPUs share in the fast path.
	NewVM(s2 memory.Stage2) (VM, error)
}

// VM groups the vCPUs that share a stage-2 table and send each other IPIs.
type VM interface {
	Area() *VMArea
	// NewVCPU makes vCPU number id; its APIC ID is id.
	NewVCPU(id uint32) (VCPU, error)
	// FlushTLBs returns when no vCPU with a bit in set can use a translation of the guest's own page
	// tables from before the call.
	FlushTLBs(set uint64)
	// Close frees what NewVM took; every VCPU is closed already.
	Close() error
}

// VCPU is one virtual processor. Its methods belong to the goroutine that runs
// the vCPU, and are called outside Run. Only Kick, Notify, InsideSince and
// HaltPollTicks may be called by any goroutine at any time before Close.
type VCPU interface {
	// Area is the vCPU's shared memory, valid until Close.
	Area() *Area
	// Run enters the guest and returns at the first exit that needs Go. If
	// the previous exit asked for a result (Exit.Kind says so), Run first
	// completes that instruction with what is in e; see Exit. A request of
	// Area.Request that it reports, it also clears.
	Run(e *Exit) error
	// Load puts register groups in, Store gets them out. Load of GroupInterrupt drops
	// events that wait for delivery, but for NMIs, of which no owner knows: after Load
	// and Store of that group they are in Area.Request. A triple fault that Run has not
	// yet reported is ActivityShutdown in the state, and Run reports one that is loaded.
	Load(x86.Groups, *x86.State) error
	Store(x86.Groups, *x86.State) error
	// Inject queues an exception, an NMI or the event that Pending returned
	// for the next entry. Interrupts are pulled from the APIC page, never
	// injected, except for the PIC's: Area.ExtINT makes KindIntrWindow, upon
	// which the caller asks the PIC and injects what it says.
	//
	// An exception that meets a Pending one combines with it as on a processor
	// (#DF, triple fault).
	Inject(Event) error
	// Pending is the event that was being delivered when the last exit came
	// and that must be delivered again, or one that Inject has queued since.
	// Run does so by itself unless Cancel was set in the exit; Pending only
	// shows it.
	Pending() (Event, bool)
	// Window asks for an exit as soon as the guest can take an interrupt.
	Window(on bool)
	// Kick makes a running or halted guest leave (Exit.Kind KindKick) or
	// look at its APIC page again, as Area.Request says. It is never lost.
	Kick()
	// Notify is a cheaper Kick, for a caller that has only delivered an interrupt
	// through package apic. The guest may take that interrupt without an exit, or
	// together with later ones.
	Notify()

	// Paging returns the registers that a page walk needs, at less cost than Store.
	Paging(*Paging)
	// ExitName returns the name that the vendor's manual has for the last exit, or
	// another detail of it; "" if Exit.Kind says all. Only reports need it, so Run
	// does not look it up.
	ExitName(*Exit) string

	// SetShare sets the vCPU's share of CPU time. A changed cap starts without debt.
	SetShare(Share)
	// Charge counts ticks of the host's TSC against the vCPU's share and cap. They
	// are the work that other threads have done for its guest.
	Charge(ticks uint64)
	// InsideSince returns the host TSC at which the guest was entered, or 0 while it
	// is not running. A guest on a CPU of its own may not exit for hours, and the
	// Area's counters change only at an exit.
	InsideSince() uint64

	// Poll has the vCPU's thread poll a device's queue, so that the guest need not
	// exit to notify the device. The next Run calls poll(false) at short intervals,
	// until that returns false. If the guest halts, loses its CPU or needs Go before,
	// Run calls poll(true) instead, for the last time.
	Poll(poll func(last bool) (more bool))
	// ExpectCompletion is a hint that the last exit has begun a request. If the guest
	// usually halts then, the next Run may wait briefly for an interrupt before it enters.
	ExpectCompletion()
	// HaltPollTicks returns the time that CPUs have spun while the guest halted.
	HaltPollTicks() uint64

	Close() error
}

// Caps is what a backend's processor can do; false means that Go does it.
type Caps struct {
	NextRIP      bool   // exits carry the next instruction's address
	DecodeAssist bool   // exits carry instruction bytes
	TSCScaling   bool   // VMArea.TSCRatio has an effect
	VMCALL       bool   // the hypercall instruction is VMCALL, not VMMCALL
	VirtualAPIC  bool   // APIC accesses are virtualized by the processor
	ASIDs        uint32 // address space identifiers, or VPIDs
	PhysAddrBits uint8  // bits of a guest-physical address
	MaxPage      memory.PageSize
	MXCSR        uint32   // bits of MXCSR that the processor has
	Features     []string // names of the optional features in use, for people
	// HideCPUID names the CPUID features, as x86.Features does, that no guest
	// may see because its processor would not have them.
	HideCPUID []string
	// AddCPUID names those that guests have though the processor does not say so.
	AddCPUID []string
	// Nested names what a hypervisor in a VM can be offered: "svm" or "vmx", then optional features.
	// It is empty if the backend cannot nest.
	Nested []string
	// ArchCapabilities is IA32_ARCH_CAPABILITIES of the processor, 0 without it.
	ArchCapabilities uint64
}
