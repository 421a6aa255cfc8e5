package svm

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
	"ringo/x86"
)

const (
	l1RIP, l2RIP = 0x1000, 0x2000
	l1VMCB       = 0x10000
	// modernSVM has what hardware has, and QEMU lacks.
	modernSVM = x86.CPUID8000000AEDXNRIPS | x86.CPUID8000000AEDXDecodeAssists | x86.CPUID8000000AEDXVmcbClean |
		x86.CPUID8000000AEDXPauseFilter | x86.CPUID8000000AEDXVGIF | x86.CPUID8000000AEDXVMSAVEvirt
)

// nestedRig is a vCPU in L1, whose VMCB for L2 is valid and has only the intercept that it must.
type nestedRig struct {
	*rig
	vmcb *VMCB
	host hostControls
}

func newNestedRig(t *testing.T) *nestedRig {
	r := &nestedRig{rig: newRig(t, modernSVM)}
	require.NoError(t, r.v.Close())
	r.vm.Area().CR4 = x86.CR4PAE | x86.CR4MCE
	shadow, err := r.vm.EnableNesting(vcpu.NestedConfig{
		Features: r.b.Caps().Nested, Has: func(string) bool { return true }, PhysAddrBits: 40, EFER: x86.EFERLME | x86.EFERLMA,
	})
	require.NoError(t, err)
	v, err := r.vm.NewVCPU(0)
	require.NoError(t, err)
	r.v, r.c = v.(*VCPU), v.(*VCPU).c
	r.vmcb = (*VMCB)(unsafe.Pointer(&r.ram(t)[l1VMCB]))
	require.True(t, shadow.Touch(l1VMCB, (&vcpu.Exit{Write: true}).Access()))
	r.reset()
	return r
}

func (r *nestedRig) reset() {
	r.v.ResetNesting(false)
	r.v.WriteMSR(x86.MSRVMHSavePA, 0x3000)
	r.long(l1RIP)
	r.c.setEFER(r.c.vmcb.Save.EFER)
	r.c.vmcb.Save.CPL = 0
	*r.vmcb = VMCB{Save: r.c.vmcb.Save}
	r.vmcb.Save.RIP = l2RIP
	r.vmcb.Control.InterceptMisc2, r.vmcb.Control.GuestASID = InterceptVMRUN, 1
}

func (r *nestedRig) words() *[VMCBSize / 8]uint64 {
	return (*[VMCBSize / 8]uint64)(unsafe.Pointer(r.vmcb))
}

// vmrun has L1 execute VMRUN.
func (r *nestedRig) vmrun() {
	r.c.vmcb.Save.RAX, r.c.vmcb.Control.NRIP = l1VMCB, l1RIP+3
	r.c.exitSVM(ExitVMRUN)
}

// entered returns the VMCB as the processor gets it; nil if L2 is not entered.
func (r *nestedRig) entered() *VMCB {
	if _, stop := r.c.prepare(); stop || !r.c.inL2 {
		return nil
	}
	r.c.useASID(&cpuASID{generation: 1, next: 2, max: 15}, 0)
	r.c.mergeControls(&r.host)
	return new(r.c.vmcb)
}

// exits ends that stay, and reports whether L1 runs next.
func (r *nestedRig) exits(code ExitCode, intInfo uint64) bool {
	r.c.vmcb.Control.ExitCode, r.c.vmcb.Control.ExitIntInfo = uint64(code), intInfo
	if r.c.afterL2(&r.host) {
		r.c.prepare()
	}
	return !r.c.inL2
}
