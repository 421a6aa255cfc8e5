package vmx

import (
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// requireConfined checks what the processor would get for L2.
func (r *nestedRig) requireConfined(t *testing.T) {
	const harmless = vmcs.SecondaryDescriptorTable | vmcs.SecondaryRDTSCP | vmcs.SecondaryUnrestrictedGuest |
		vmcs.SecondaryRDRANDExiting | vmcs.SecondaryINVPCID | vmcs.SecondaryRDSEEDExiting
	n := r.n
	if !n.mergeBitmaps() {
		return
	}
	var l levelControls
	n.l2Controls(&l, n.l2EPTP())
	require.Zero(t, n.caps.Check(&n.v12))
	require.Zero(t, n.controls.primary&^n.l2Primary(), "an exit of the host is off")
	require.Zero(t, n.l2Primary()&(vmcs.PrimaryUseIOBitmaps|vmcs.PrimaryTertiary))
	require.Zero(t, (uint32(l[ctlSecondary])^n.controls.secondary)&^harmless)
	require.Zero(t, exceptionBitmap&^l[ctlExceptions])
	require.Zero(t, ^l[ctlCR0Mask]&(x86.CR0CD|x86.CR0NW)|^l[ctlCR4Mask]&^x86.CR4PAE)
	require.Zero(t, n.regs[regCR4]^(x86.CR4VMXE|x86.CR4MCE)^n.regs[regCR4]&x86.CR4PAE|n.regs[regDebugCtl]&^3)
	require.Contains(t, []memory.HPA{r.vm.Stage2().Root(), r.vm.Area().Shadow.Empty}, memory.HPA(l[ctlEPTP]&^x86.PageOffset4K))
	require.Equal(t, ^uint64(0), l[ctlLink])
	require.Greater(t, l[ctlVPID], uint64(vcpu.MaxVCPUs))
	for _, page := range []uint64{l[ctlMSRBitmap], l[ctlVirtualAPIC]} {
		require.True(t, page%pageSize == 0 && page-uint64(r.v.pa) < nestedBytes, "%#x is no page of the vCPU", page)
	}
	for i, bits := range hostBitmap(n.bitmapPA) {
		if bits&^n.l2Bitmap[i] != 0 {
			t.Fatalf("byte %#x of the MSR bitmap passes more than the host", i)
		}
	}
}

// FuzzEntry inverts bits of a valid VMCS, while another vCPU does the same.
func FuzzEntry(f *testing.F) {
	for seed := range uint64(4) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		r := newNestedRig(t)
		words := l1Memory[[vmcs12.Size / 4]atomic.Uint32](r.n, l1VMCS, true)
		var done atomic.Bool
		var rewriter sync.WaitGroup
		defer rewriter.Wait()
		defer done.Store(true)
		rewriter.Go(func() {
			for random := rand.New(rand.NewPCG(seed, 1)); !done.Load(); {
				w := &words[random.IntN(len(words))]
				w.Store(w.Swap(random.Uint32()))
			}
		})
		random, entries := rand.New(rand.NewPCG(seed, 2)), 0
		for range 1500 {
			*r.region = validVMCS()
			for range 6 {
				r.region.Bytes()[random.IntN(vmcs12.Size)] ^= 1 << random.IntN(8)
			}
			if r.launch(t) {
				entries++
				r.requireConfined(t)
			}
			require.NoError(t, r.restore(t, r.saved(t)), "L1 has reached a state that cannot migrate")
		}
		require.NotZero(t, entries)
	})
}

// The merge does not rest on the checks, and L2 gets every MSR that both pass.
func TestControlsComeFromAList(t *testing.T) {
	r := newNestedRig(t)
	r.inL2(t)
	require.True(t, r.n.mergeBitmaps())
	require.Equal(t, *hostBitmap(r.n.bitmapPA), r.n.l2Bitmap)
	r.n.v12.Primary, r.n.v12.SecondaryControls = 1<<32-1, 1<<32-1
	r.n.controls.secondary |= vmcs.SecondaryPML | vmcs.SecondaryVMCSShadowing
	var l levelControls
	r.n.l2Controls(&l, 0)
	require.Zero(t, l[ctlSecondary]&(virtualX2APIC|virtualXAPIC|vmcs.SecondaryPML|vmcs.SecondaryVMCSShadowing|vmcs.SecondaryVMFUNC))
	require.Zero(t, r.n.l2Primary()&vmcs.PrimaryUseIOBitmaps)
}

func TestShadowedFields(t *testing.T) {
	for i, f := range shadowed {
		require.True(t, f.offset != 0 && int(f.offset)+8 <= vmcs12.Size, "%#x", f.field)
		require.True(t, i >= shadowWritable || f.field >= vmcs.FieldPinBasedControls && !vmcs12.ReadOnly(uint64(f.field)), "%#x", f.field)
	}
}

// Emulators flush at every entry, so only this shows a flush that is missing.
func TestL2Translations(t *testing.T) {
	r := newNestedRig(t)
	n := r.n
	for name, c := range map[string]struct {
		do               func()
		physical, linear bool // which are kept
	}{
		"new generation or CPU": {func() { n.flushedL1(false) }, false, false},
		"flush of L1":           {func() { n.flushedL1(true) }, true, true},
		"INVEPT":                {func() { n.exitINVEPT(inveptAll, 0) }, false, true},
		"INVVPID":               {func() { n.exitINVVPID(invvpidAddress, 5, 0) }, true, false},
		"INVVPID of another":    {func() { n.exitINVVPID(invvpidSingle, 6, 0) }, true, true},
		"INVVPID of all":        {func() { n.exitINVVPID(invvpidAll, 0, 0) }, true, false},
		"reset":                 {func() { r.reset(t) }, false, false},
	} {
		n.l2TLB = l2TLB{vpid: 5}
		require.False(t, n.l2TLB.use(0x101E))
		c.do()
		require.Equal(t, [2]bool{c.physical, c.linear}, [2]bool{n.l2TLB.use(0x101E), n.l2TLB.vpid == 5}, name)
	}
}

func TestMonitorTrapAfterEmulation(t *testing.T) {
	r := newNestedRig(t)
	r.region.Primary |= vmcs.PrimaryMonitorTrapFlag
	for _, emulated := range []bool{false, true} {
		r.inL2(t)
		r.nv.complete(&vcpu.Exit{Kind: vcpu.KindStage2, Emulated: emulated})
		r.n.prepareL2()
		r.settle()
		require.Equal(t, emulated, r.region.ExitReason == uint32(vmcs.ExitReasonMonitorTrapFlag))
	}
}

func TestDoubleFaultMeetsTheBitmap(t *testing.T) {
	r := newNestedRig(t)
	r.region.ExceptionBitmap = 1 << x86.VectorDF
	r.inL2(t)
	for range 2 {
		require.NoError(t, r.nv.Inject(vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorGP, HasError: true}))
	}
	r.settle()
	require.Equal(t, [2]uint32{0x8000_0B08, 0}, [2]uint32{r.region.ExitEvent, r.region.Vectoring})
	require.Zero(t, r.c.event)
}

func TestGoldenNestedState(t *testing.T) {
	r := newNestedRig(t)
	golden, err := os.ReadFile("testdata/nested-1.bin")
	require.NoError(t, err)
	require.NoError(t, r.restore(t, golden))
	require.Equal(t, golden, r.saved(t))
	r.settle() // an exit was pending
	require.Equal(t, []uint64{uint64(vmcs.ExitReasonEPTViolation), 0xA, 0x9000, 0x30, l1ExitRIP}, []uint64{
		uint64(r.region.ExitReason), r.region.Qualification, r.region.PhysicalAddress, *l1Memory[uint64](r.n, l1APIC+0x80, false), r.c.regs[regRIP],
	})
}

func TestRestoreChecksNesting(t *testing.T) {
	r := newNestedRig(t)
	for i, spoil := range []func(*nestedMem){
		func(n *nestedMem) { n.phase = phaseExiting + 1 },
		func(n *nestedMem) { n.currentAt += pageSize - 8 },
		func(n *nestedMem) { n.v12.MSRBitmap++ },
		func(n *nestedMem) { n.v12.SecondaryControls |= vmcs.SecondaryVMFUNC },
		func(n *nestedMem) { n.v12.PendingDebug = 1 << 16 },
		func(n *nestedMem) { n.v12.TPRThreshold = 1 },
		func(n *nestedMem) { n.v12.Primary, n.enteredTPR = n.v12.Primary&^vmcs.PrimaryUseTPRShadow, 1 },
		func(n *nestedMem) { n.l1EFER = 0 },
		func(n *nestedMem) { n.event = vmcs.EventValid | 1<<8 },
	} {
		r.inL2(t)
		spoil(r.n)
		require.ErrorIs(t, r.restore(t, r.saved(t)), snapshot.ErrField, i)
		require.False(t, r.nv.InL2())
	}
}

func TestNestingFollowsTheProcessor(t *testing.T) {
	msrs := skylakeMSRs()
	msrs[vmcs.MSRBasic] |= vmcs.BasicStringInfo
	nested := func(without ...string) []string {
		b, err := newBackend(skylakeCPUID, reader(msrs), without)
		require.NoError(t, err)
		return b.Caps().Nested
	}
	require.Equal(t, slices.Delete(nested(), 1, 3), nested("EPT accessed and dirty flags", "monitor trap flag"))
	require.Empty(t, nested("activate VMX-preemption timer"))
}

// An entry skips the checks of fields that L1 cannot have changed without an exit.
func TestShadowedWritesAreChecked(t *testing.T) {
	r := newNestedRig(t)
	for _, f := range shadowed[:shadowWritable] {
		require.True(t, r.launch(t))
		r.n.v12.Write(vmcs12.Place{Offset: f.offset, Size: f.size}, ^uint64(0))
		require.Equal(t, r.n.caps.Check(&r.n.v12), r.n.checkEntry(false), "%#x", f.field)
	}
}
