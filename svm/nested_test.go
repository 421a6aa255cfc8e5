package svm

import (
	"math/rand/v2"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/snapshot"
	"ringo/x86"
)

// requireContained checks the VMCB with which L2 is entered.
func (r *nestedRig) requireContained(t *testing.T, v *VMCB) {
	t.Helper()
	got, n := v.Control, r.c.nested()
	var own ControlArea
	r.b.initControl(&own)
	for i, bits := range own.intercepts() {
		require.Equal(t, bits, got.intercepts()[i]&bits, "the host's intercepts")
	}
	require.Zero(t, got.InterceptMisc2>>15|got.InterceptMisc3&^InterceptINVPCID, "intercepts that are not offered")
	require.EqualValues(t, VINTRMasking, got.VIntr&0xFFFFFF00_FFE0FE00, "AVIC, virtual GIF and NMI")
	require.EqualValues(t, NPEnable, got.NestedControl)
	require.Zero(t, got.LBRVirtualization|got.AVICBar|got.AVICBackingPage|got.AVICLogicalTable|got.AVICPhysicalTable|got.GHCB|got.VMSAPointer)
	require.Contains(t, []uint64{uint64(r.vm.Stage2().Root()), uint64(r.vm.Area().Shadow.Empty)}, got.NCR3)
	require.Equal(t, [2]uint64{uint64(r.vm.iopm), uint64(r.v.pa) + nestedOffset}, [2]uint64{got.IOPMBasePA, got.MSRPMBasePA})
	for i, bits := range bytesAt(r.arena.Pointer(r.vm.msrpm), MSRPMSize) {
		if n.msrpm[i]&bits != bits {
			t.Fatalf("byte %#x of L2's MSRPM is %#x, the host's %#x", i, n.msrpm[i], bits)
		}
	}
	require.Zero(t, v.Save.CR0&x86.CR0CD|^v.Save.CR4&x86.CR4MCE)
	require.Empty(t, r.b.limits().broken(v))
}

// The escapes from KVM.
func TestPublishedEscapes(t *testing.T) {
	for name, c := range map[string]struct{ before, after func(*ControlArea) }{
		"CVE-2021-29657": {after: func(ctl *ControlArea) { ctl.InterceptMisc2, ctl.GuestASID = 0, 0 }},
		"CVE-2021-3653":  {before: func(ctl *ControlArea) { ctl.VIntr, ctl.AVICBackingPage = 1<<31, 0x5000 }},
		"CVE-2021-3656":  {before: func(ctl *ControlArea) { ctl.LBRVirtualization = VirtualVMLOADEnable }},
	} {
		t.Run(name, func(t *testing.T) {
			r := newNestedRig(t)
			require.Zero(t, r.c.vmcb.Control.InterceptMisc2&InterceptVMLOAD, "L1 has the assist")
			if c.before != nil {
				c.before(&r.vmcb.Control)
			}
			r.vmrun()
			if c.after != nil {
				c.after(&r.vmcb.Control)
			}
			r.requireContained(t, r.entered())
			require.True(t, r.exits(ExitVMRUN, 0), "L2's VMRUN is L1's exit")
		})
	}
}

// FuzzNestedControls flips bits of L1's VMCB before VMRUN, and again behind each step as another vCPU could.
func FuzzNestedControls(f *testing.F) {
	f.Add(uint64(1))
	f.Fuzz(func(t *testing.T, seed uint64) {
		r, random, entries := newNestedRig(t), rand.New(rand.NewPCG(seed, 0)), 0
		rewrite := func() {
			for range 6 {
				r.words()[random.IntN(34)] ^= 1 << random.IntN(64)
				r.words()[128+random.IntN(80)] ^= 1 << random.IntN(64)
			}
		}
		for range 2000 {
			r.reset()
			r.vmcb.Control.NestedControl = random.Uint64()
			rewrite()
			r.vmrun()
			rewrite()
			v := r.entered()
			if v == nil {
				continue
			}
			entries++
			r.requireContained(t, v)
			rewrite()
			require.True(t, r.exits(ExitVMRUN, 0))
			require.Equal(t, [3]uint64{l1RIP + 3, uint64(r.vm.Stage2().Root()), uint64(r.vm.msrpm)},
				[3]uint64{r.c.vmcb.Save.RIP, r.c.vmcb.Control.NCR3, r.c.vmcb.Control.MSRPMBasePA})
		}
		require.Greater(t, entries, 500)
	})
}

// No emulator shows a missing flush, so this follows the identifiers.
func TestLevelsNeverShareTranslations(t *testing.T) {
	r := newNestedRig(t)
	cpu := cpuASID{generation: 1, next: 1, max: 1000}
	round := func() (asids [2]uint32) {
		r.vmrun()
		r.c.useASID(&cpu, 0)
		asids[1] = r.c.vmcb.Control.GuestASID
		r.c.leaveL2(ExitHLT, 0, 0)
		r.c.finishExit()
		r.c.useASID(&cpu, 0)
		asids[0] = r.c.vmcb.Control.GuestASID
		require.NotEqual(t, asids[0], asids[1])
		return asids
	}
	last, ctl := round(), &r.vmcb.Control
	for i, c := range []struct {
		change  func()
		flushed [2]bool
	}{
		{func() {}, [2]bool{}},
		{func() { ctl.GuestASID++ }, [2]bool{false, true}},
		{func() { ctl.NestedControl = NPEnable }, [2]bool{false, true}},
		{func() { ctl.NCR3 += pageSize }, [2]bool{false, true}},
		{func() { ctl.TLBControl = TLBFlushGuest }, [2]bool{false, true}},
		{func() { ctl.TLBControl = TLBFlushAll }, [2]bool{true, true}},
		{func() { r.c.exitSVM(ExitINVLPGA) }, [2]bool{true, true}},
		{func() { r.vm.Area().Stage2Generation.Add(1) }, [2]bool{true, true}},
		{func() {
			r.vm.Area().Stage2Generation.Add(1)
			r.c.useASID(&cpu, 0)
		}, [2]bool{true, true}},
	} {
		ctl.TLBControl = TLBDoNothing
		c.change()
		now := round()
		require.Equal(t, c.flushed, [2]bool{now[0] != last[0], now[1] != last[1]}, "change %d", i)
		last = now
	}
}

func TestInjectedSoftwareInterruptKeepsItsReturnAddress(t *testing.T) {
	const event = 0x80 | EventTypeSoft | EventV
	r := newNestedRig(t)
	r.vmcb.Control.EventInj, r.vmcb.Control.NRIP = event, l2RIP+2
	r.vmrun()
	for range 2 {
		v := r.entered()
		require.Equal(t, [3]uint64{event, l2RIP, l2RIP + 2}, [3]uint64{v.Control.EventInj, v.Save.RIP, v.Control.NRIP})
		r.c.vmcb.Control.NRIP = 0
		require.False(t, r.exits(ExitNPF, event))
	}
	r.entered()
	r.c.vmcb.Save.RIP += 0x100
	r.exits(ExitNPF, event)
	require.Zero(t, r.entered().Control.EventInj, "L2's own INT runs again")
}

func TestRefusedEntryShowsNoHostState(t *testing.T) {
	r := newNestedRig(t)
	before := r.vmcb.Save
	r.vmrun()
	r.entered()
	r.c.vmcb.Save.RIP, r.c.vmcb.Save.CR2 = 0xBAD, 0xBAD
	require.True(t, r.exits(ExitInvalid, 0))
	require.Equal(t, before, r.vmcb.Save)
	require.Zero(t, r.c.vmcb.Save.CR2)
}

func TestClearingSVMELeavesL2(t *testing.T) {
	r := newNestedRig(t)
	r.vmrun()
	r.c.setEFER(x86.EFERLME | x86.EFERLMA)
	require.Nil(t, r.entered())
	require.EqualValues(t, ExitShutdown, r.vmcb.Control.ExitCode)
}

func (r *nestedRig) saved(t *testing.T) []byte {
	e := snapshot.NewEncoder(snapshot.Schema{})
	r.v.SaveNesting(e)
	p, err := e.Payload()
	require.NoError(t, err)
	return p
}

func TestGoldenNestedState(t *testing.T) {
	r := newNestedRig(t)
	golden, err := os.ReadFile("testdata/nested-1.bin")
	require.NoError(t, err)
	require.NoError(t, r.v.RestoreNesting(snapshot.NewDecoder(snapshot.Schema{}, golden)))
	require.Equal(t, golden, r.saved(t))
	require.Nil(t, r.entered(), "an exit was pending")
	require.Equal(t, [3]uint64{uint64(ExitNPF), 0x5000, l1RIP + 3}, [3]uint64{r.vmcb.Control.ExitCode, r.vmcb.Control.ExitInfo2, r.c.vmcb.Save.RIP})
}

func TestRestoreChecksControls(t *testing.T) {
	r := newNestedRig(t)
	for _, spoil := range []func(*nestedMem){
		func(n *nestedMem) { n.controls.vintr |= 1 << 31 },
		func(n *nestedMem) { n.controls.intercepts[2] = 0 },
		func(n *nestedMem) { n.vmcb++ },
		func(n *nestedMem) { n.l1.cr4 |= x86.CR4CET },
	} {
		r.vmrun()
		spoil(r.c.nested())
		saved := r.saved(t)
		r.reset()
		require.ErrorIs(t, r.v.RestoreNesting(snapshot.NewDecoder(snapshot.Schema{}, saved)), snapshot.ErrField)
		require.False(t, r.v.InL2())
	}
}
