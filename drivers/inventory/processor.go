package inventory

import (
	"encoding/binary"
	"fmt"
	"slices"

	"ringo/x86"
)

// Processor is how a processor is asked. MSR says whether there is such a register.
type Processor struct {
	CPUID func(leaf, sub uint32) (eax, ebx, ecx, edx uint32)
	MSR   func(number uint32) (v uint64, ok bool)
}

// Identity writes vendor, family, model and stepping.
func (p *Processor) Identity(t *Text) {
	_, b, c, d := p.CPUID(x86.CPUIDVendor, 0)
	var vendor []byte
	for _, v := range [...]uint32{b, d, c} {
		vendor = binary.LittleEndian.AppendUint32(vendor, v)
	}
	t.Line("vendor", "%s", vendor)
	a, _, _, _ := p.CPUID(x86.CPUIDVersion, 0)
	family, model, stepping := x86.ParseSignature(a)
	t.Line("family", "%d, model %d, stepping %d", family, model, stepping)
}

// serialLeaf held a serial number in processors of long ago.
const serialLeaf = 3

// Leaves writes what CPUID answers: a line for each leaf that is not all zeros, and for
// each of its sub-leaves.
func (p *Processor) Leaves(t *Text) {
	t.Line("CPUID", "     EAX      EBX      ECX      EDX")
	for _, first := range [...]uint32{x86.CPUIDVendor, x86.CPUIDHypervisor, x86.CPUIDExtVendor} {
		const most = 0x100
		last, _, _, _ := p.CPUID(first, 0)
		if _, _, c, _ := p.CPUID(x86.CPUIDVersion, 0); first == x86.CPUIDHypervisor && c&x86.CPUID1ECXHypervisor == 0 {
			continue
		}
		for leaf := first; leaf <= last && leaf-first < most; leaf++ {
			if leaf != serialLeaf {
				p.leaf(t, leaf)
			}
		}
	}
}

func (p *Processor) leaf(t *Text, leaf uint32) {
	for sub := range subleaves(leaf) {
		a, b, c, d := p.CPUID(leaf, sub)
		if a|b|c|d == 0 || sub > 0 && isTopology(leaf) && c>>8&0xff == 0 {
			continue
		}
		t.Line(leafName(leaf, sub), "%08x %08x %08x %08x", a, b, c, d)
	}
}

func leafName(leaf, sub uint32) string {
	if sub > 0 {
		return fmt.Sprintf("%08x.%02x", leaf, sub)
	}
	return fmt.Sprintf("%08x", leaf)
}

// isTopology names the leaves that say the number of a sub-leaf where there is none.
func isTopology(leaf uint32) bool {
	return leaf == x86.CPUIDTopology || leaf == x86.CPUIDTopologyV2 || leaf == 0x80000026
}

// subleaves is how many a leaf may have. Where there are fewer, the rest are zeros.
func subleaves(leaf uint32) uint32 {
	switch leaf {
	case x86.CPUIDXSAVE:
		return 64
	case x86.CPUIDCaches4, x86.CPUIDFeatures, x86.CPUIDTopology, 0xF, 0x10, 0x12, 0x14, 0x17, 0x18, 0x1D, 0x1E, x86.CPUIDTopologyV2,
		0x20, 0x23, 0x24, x86.CPUIDCacheTopology, 0x80000020, 0x80000026:
		return 16
	}
	return 1
}

// msr is a model-specific register with the manual's name.
type msr struct {
	number uint32
	name   string
}

// vmxMSRs lists the MSRs that describe VT-x. Older processors lack some.
var vmxMSRs = []msr{
	{x86.MSRFeatureControl, "FEATURE_CONTROL"}, {x86.MSRVMXBasic, "VMX_BASIC"}, {0x481, "VMX_PINBASED"}, {0x482, "VMX_PROCBASED"},
	{0x483, "VMX_EXIT"}, {0x484, "VMX_ENTRY"}, {0x485, "VMX_MISC"},
	{0x486, "VMX_CR0_FIXED0"}, {0x487, "VMX_CR0_FIXED1"}, {0x488, "VMX_CR4_FIXED0"}, {0x489, "VMX_CR4_FIXED1"}, {0x48A, "VMX_VMCS_ENUM"},
	{0x48B, "VMX_PROCBASED2"}, {0x48C, "VMX_EPT_VPID"}, {0x48D, "VMX_TRUE_PINBASED"}, {0x48E, "VMX_TRUE_PROCBASED"},
	{0x48F, "VMX_TRUE_EXIT"}, {0x490, "VMX_TRUE_ENTRY"}, {x86.MSRVMXVMFunc, "VMX_VMFUNC"}, {0x492, "VMX_PROCBASED3"}, {0x493, "VMX_EXIT2"},
}

// Virtualization writes the registers that say what VT-x or AMD-V can do, what the firmware
// has left on, and what the processor is immune to. CPUID has the rest for AMD-V, in leaf
// 8000000A.
func (p *Processor) Virtualization(t *Text) {
	list := p.capabilities()
	for _, m := range list {
		if v, ok := p.MSR(m.number); ok {
			t.Line(m.name, "%016x", v)
		}
	}
	if list == nil {
		t.Line("registers", "none: CPUID names neither VT-x nor AMD-V")
	}
}

// capabilities are the registers that there may be. A hypervisor below can lack some that
// CPUID names.
func (p *Processor) capabilities() (list []msr) {
	if _, _, c, _ := p.CPUID(x86.CPUIDVersion, 0); c&x86.CPUID1ECXVMX != 0 {
		list = slices.Clip(vmxMSRs)
	}
	if top, _, _, _ := p.CPUID(x86.CPUIDExtVendor, 0); top >= x86.CPUIDExtFeatures {
		if _, _, c, _ := p.CPUID(x86.CPUIDExtFeatures, 0); c&x86.CPUID80000001ECXSVM != 0 {
			list = append(list, msr{x86.MSRVMCR, "VM_CR"})
		}
	}
	if top, _, _, _ := p.CPUID(x86.CPUIDVendor, 0); top >= x86.CPUIDFeatures {
		if _, _, _, d := p.CPUID(x86.CPUIDFeatures, 0); d&x86.CPUID7EDXArchCapabilities != 0 {
			list = append(list, msr{x86.MSRArchCapabilities, "ARCH_CAPABILITIES"})
		}
	}
	return list
}
