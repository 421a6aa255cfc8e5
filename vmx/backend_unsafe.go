package vmx

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"ringo/memory"
	"ringo/memory/ept"
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vcpu/group"
	"ringo/vcpu/mitigation"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// ErrNoXSAVE says that the host does not use XSAVE, which every processor with
// unrestricted guests and FSGSBASE has.
var ErrNoXSAVE = errors.New("the processor has no XSAVE")

// Options are choices of the image.
type Options struct {
	// Mitigations is "auto" (what the processor needs), "off" or "all"; ""
	// stands for auto.
	Mitigations string
	// PatchText writes code over the image's text at addr. Nil leaves the
	// mitigation slots of the stubs empty.
	PatchText func(addr uintptr, code []byte) error
	// Without names VMX controls, as the manual does, that count as absent.
	Without []string
	// With names the Extras that are to be used; the processor must have them.
	With []string
}

// Backend runs guests on VT-x.
type Backend struct {
	cpu         processor
	features    uint32
	saveMask    uint64
	mitigations mitigation.Chosen
	missing     []mitigation.Gap
	refused     []mitigation.Gap // what the processor did not take of them

	lock    sync.Mutex
	enabled bool
	bitmap  memory.HPA // of the MSRs; 0 until the first VM
	nextID  atomic.Uint64

	// releaseLock guards releasing.
	releaseLock sync.Mutex
}

var _ vcpu.Backend = (*Backend)(nil)

// Present reports whether CPUID names VMX.
func Present() bool { return hasVMX(reg.CPUID) }

// New checks that this processor can run guests. It changes nothing but the
// mitigation slots.
func New(o Options) (*Backend, error) {
	_, nested := nucleus.Hypervisor()
	b, err := newBackend(reg.CPUID, reg.ReadMSR, o.absent(nested))
	if err != nil {
		return nil, err
	}
	if err := b.grants(o.With); err != nil {
		return nil, err
	}
	b.cpu.mxcsr = reg.MXCSRMask()
	if reg.TimerIsClock() {
		b.features |= featureTimer
	} else {
		nucleus.OnLeaveTSC(group.ClockChanged)
	}
	if !nucleus.SharesCores() {
		b.cpu.threads = 1
	}
	if b.saveMask = nucleus.HostXCR0() & x86.XSaveFits; b.saveMask&x86.XCR0SSE == 0 {
		return nil, fmt.Errorf("XCR0 is %#x: %w", nucleus.HostXCR0(), ErrNoXSAVE)
	}
	if err := b.mitigate(o); err != nil {
		return nil, err
	}
	if err := optimizeXSAVE(reg.CPUID, o.PatchText); err != nil {
		return nil, err
	}
	return b, nil
}

// newBackend is the part of New that only asks CPUID and the capability MSRs.
func newBackend(cpuid cpuidFunc, rdmsr msrFunc, without []string) (*Backend, error) {
	p, err := readProcessor(cpuid, rdmsr, without)
	if err != nil {
		return nil, err
	}
	return &Backend{cpu: p, features: p.features()}, nil
}

// Name is "vmx".
func (b *Backend) Name() string { return "vmx" }

// Caps is what this processor can do.
func (b *Backend) Caps() vcpu.Caps {
	c := b.cpu.caps()
	if b.features&featureTimer != 0 {
		c.HideCPUID = append(slices.Clip(c.HideCPUID), "invtsc")
	}
	return c
}

// Mitigations names the mitigations in force, each with its reason, and then what is
// missing.
func (b *Backend) Mitigations() []string {
	return mitigation.Describe(b.mitigations, b.Gaps())
}

// Gaps returns the processor's vulnerabilities against which no mitigation is in force.
func (b *Backend) Gaps() []mitigation.Gap { return slices.Concat(b.missing, b.refused) }

// NewStage2 makes an empty extended page table.
func (b *Backend) NewStage2(a memory.PageAllocator) (memory.Stage2, error) {
	t, err := ept.New(a, ept.Options{
		IgnorePAT: true, MaxPage: b.cpu.maxPage(), SmallCode: b.features&featureSmallCode != 0, NoAccessed: b.cpu.eptVPID&vmcs.CapEPTAccessed == 0,
	})
	if err != nil {
		return nil, fmt.Errorf("extended page table: %w", err)
	}
	if b.cpu.logsPages() {
		return &stage2{Table: t}, nil
	}
	return t, nil
}

// eptp is the EPT pointer for a table.
func (b *Backend) eptp(root memory.HPA) uint64 {
	p := uint64(root) | vmcs.EPTPWalk4 | vmcs.EPTPWriteBack
	if b.cpu.eptVPID&vmcs.CapEPTAccessed != 0 {
		p |= vmcs.EPTPAccessed
	}
	return p
}

// msrBitmap returns the MSR bitmap, which all VMs share. Behind it is the one for
// a vCPU whose APIC the processor virtualizes, and then both once more for those that
// have SPEC_CTRL without exits.
func (b *Backend) msrBitmap() (memory.HPA, error) {
	b.lock.Lock()
	defer b.lock.Unlock()
	if b.bitmap == 0 {
		const size = 4 * bitmapSize
		pa, err := allocContiguous(size)
		if err != nil {
			return 0, fmt.Errorf("MSR bitmaps, %d bytes: %w", size, err)
		}
		p := unsafe.Slice((*byte)(frames().Pointer(pa)), size)
		for i := range 4 {
			m := p[i*bitmapSize:][:bitmapSize]
			fillBitmap(m)
			b.cpu.passCommands(m)
			if i&1 != 0 {
				passVirtualAPIC(m, b.features&featureClosed == 0)
			}
			if i&2 != 0 {
				passRead(m, x86.MSRSpecCtrl)
				passWrite(m, x86.MSRSpecCtrl)
			}
		}
		b.bitmap = pa
	}
	return b.bitmap, nil
}
