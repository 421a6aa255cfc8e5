package vmx

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// L1's memory, and where it runs.
const (
	l1Assist, l1VMCS, l1Bitmap, l1APIC = 0x1000, 0x2000, 0x3000, 0x4000
	l1RIP, l1ExitRIP, l2RIP            = 0x5000, 0x6000, 0x7000
)

// nestedRig is a rig whose vCPU is in VMX operation, with an enlightened VMCS.
type nestedRig struct {
	*rig
	nv     *nestedVCPU
	n      *nestedMem
	region *vmcs12.VMCS // in L1's memory
}

func newNestedRig(t testing.TB) *nestedRig {
	r := &nestedRig{rig: newRig(t)}
	r.b.cpu.basic |= vmcs.BasicStringInfo
	s2, err := r.b.NewStage2(r.arena)
	require.NoError(t, err)
	ram, err := r.arena.Alloc(memory.Page2M)
	require.NoError(t, err)
	require.NoError(t, s2.Map(0, ram, memory.Page2M, memory.RWX, memory.WriteBack))
	vm, err := r.b.NewVM(s2)
	require.NoError(t, err)
	r.vm, vm.Area().CR4 = vm.(*VM), x86.CR4PAE|x86.CR4VMXE
	shadow, err := r.vm.EnableNesting(vcpu.NestedConfig{
		Features: r.b.Caps().Nested, Has: func(string) bool { return true }, PhysAddrBits: 36, EFER: x86.EFERLME | x86.EFERLMA, Enlightened: true,
	})
	require.NoError(t, err)
	require.True(t, shadow.Touch(0, memory.Read|memory.Write))
	v, err := vm.NewVCPU(0)
	require.NoError(t, err)
	r.nv = v.(*nestedVCPU)
	r.v, r.c, r.n = r.nv.VCPU, r.nv.c, r.nv.n
	r.n.area.EOIAssist = l1Assist | 1
	*l1Memory[vmcs12.AssistPage](r.n, l1Assist, true) = vmcs12.AssistPage{Enlightened: 1, Current: l1VMCS}
	r.region = l1Memory[vmcs12.VMCS](r.n, l1VMCS, true)
	*r.region = validVMCS()
	return r
}

func validVMCS() vmcs12.VMCS {
	const cr0, cr4 = x86.CR0PE | x86.CR0NE | x86.CR0PG, x86.CR4PAE | x86.CR4VMXE
	return vmcs12.VMCS{
		Revision: 1, Pin: 0x16, ExitControls: 0x3_6DFF | vmcs.ExitHostAddressSpace, EntryControls: 0x11FF | vmcs.EntryIA32eGuest,
		Primary:           0x0400_6172 | vmcs.PrimarySecondaryControls | vmcs.PrimaryUseMSRBitmaps | vmcs.PrimaryUseTPRShadow,
		SecondaryControls: vmcs.SecondaryEPT, EPTP: 0x801E, MSRBitmap: l1Bitmap, VirtualAPIC: l1APIC, LinkPointer: ^uint64(0),
		HostCR0: cr0, HostCR4: cr4, HostSelector: [6]uint16{x86.CS: 8}, HostTR: 16, HostRIP: l1ExitRIP,
		CR0: cr0, CR4: cr4, RIP: l2RIP, RFLAGS: x86.FlagReserved1}
}

func (r *nestedRig) reset(t testing.TB) {
	r.nv.ResetNesting(false)
	r.long(t, l1RIP)
}

// launch resets L1, runs its VMLAUNCH, and reports whether the processor would enter L2.
func (r *nestedRig) launch(t testing.TB) bool {
	r.reset(t)
	r.n.vmxOn = true
	r.left(vmcs.ExitReasonVMLAUNCH, 3)
	r.n.vmEntry(true)
	r.settle()
	return r.n.phase == phaseEntering
}

// settle goes through the phases in which no guest runs, as far as the loop can.
func (r *nestedRig) settle() {
	for n := r.n; n.phase != phaseL1 && n.phase != phaseEntering && n.phase != phaseL2 && n.advance(); {
	}
}

// inL2 leaves the vCPU after an exit of L2.
func (r *nestedRig) inL2(t testing.TB) {
	require.True(t, r.launch(t))
	r.n.phase = phaseL2
	r.c.leaveState()
}

func (r *nestedRig) saved(t testing.TB) []byte {
	e := snapshot.NewEncoder(snapshot.Schema{})
	r.nv.SaveNesting(e)
	payload, err := e.Payload()
	require.NoError(t, err)
	return payload
}

func (r *nestedRig) restore(t testing.TB, payload []byte) error {
	r.reset(t)
	return r.nv.RestoreNesting(snapshot.NewDecoder(snapshot.Schema{}, payload))
}
