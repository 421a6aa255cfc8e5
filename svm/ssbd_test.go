package svm

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu/loop"
	"ringo/vcpu/mitigation"
	"ringo/x86"
)

// TestSharedSSBD has two threads of a core change their minds, on a model of the register
// that they share: it is set whenever one of them runs a guest that wants it, and clear when
// both are through.
func TestSharedSSBD(t *testing.T) {
	if runtime.NumCPU() < 2 {
		t.Skip("the threads spin for each other, so each needs a CPU")
	}
	var core ssbdCore
	var register atomic.Bool
	change := func(want bool) {
		if core.begin(want) {
			runtime.Gosched() // WRMSR takes a while
			register.Store(want)
		}
		core.end()
	}
	var threads sync.WaitGroup
	var wrong atomic.Uint32
	for range 2 {
		threads.Go(func() {
			for range 10_000 {
				change(true)
				if !register.Load() {
					wrong.Add(1)
				}
				change(false)
			}
		})
	}
	threads.Wait()
	require.Zero(t, wrong.Load(), "a guest ran with speculative store bypass")
	require.False(t, register.Load())
	require.Zero(t, core.wants)
}

func TestCores(t *testing.T) {
	first := map[uint32]uint32{}
	for cpu, apicID := range []uint32{0, 2, 1, 3, 64} { // firmware may list the first threads first
		require.EqualValues(t, []uint32{0, 1, 0, 1, 4}[cpu], coreOf(first, apicID, uint32(cpu)))
	}
}

// TestSSBDRegister: where the host does it, and what its guests are told.
func TestSSBDRegister(t *testing.T) {
	for _, c := range []struct {
		name string
		p    processor
		want mitigation.Bits
	}{
		{"Steamroller", processor{family: 0x15}, mitigation.Bits{MSR: x86.MSRLSCfg, Bits: 1 << 54}},
		{"Naples", processor{family: 0x17}, mitigation.Bits{MSR: x86.MSRLSCfg, Bits: 1 << 10}},
		{"Naples under another hypervisor", processor{family: 0x17, hypervisor: true}, mitigation.Bits{}},
		{"Rome", processor{family: 0x17, ssbd: true}, mitigation.Bits{MSR: x86.MSRSpecCtrl, Bits: x86.SpecCtrlSSBD}},
		{"Milan", processor{family: 0x19, ssbd: true, edx: x86.CPUID8000000AEDXSpecCtrlVirt}, mitigation.Bits{}},
	} {
		require.Equal(t, c.want, c.p.ssbdBits(), c.name)
		require.Equal(t, c.want.MSR != 0, c.p.features()&featureSSBD != 0, c.name)
		if c.want.MSR != 0 {
			require.Contains(t, c.p.caps().AddCPUID, "virt_ssbd", c.name)
		} else {
			require.NotContains(t, c.p.caps().AddCPUID, "virt_ssbd", c.name)
		}
	}
	require.True(t, (&processor{family: 0x17, threads: 2}).sharesLSCfg())
	require.False(t, (&processor{family: 0x15, threads: 2}).sharesLSCfg())
}

// TestWriteSSBD: the loop takes what Go would take.
func TestWriteSSBD(t *testing.T) {
	c, p := &vcpuMem{}, &perCPU{ssbd: 1}
	require.Equal(t, loop.ToGo, c.fastWRMSR(x86.MSRVirtSpecCtrl, x86.SpecCtrlSSBD), "Go knows whether the guest has it")
	require.Equal(t, loop.Fault, c.writeSSBD(p, x86.SpecCtrlSSBD|x86.SpecCtrlIBRS))
	require.Zero(t, c.specCtrl)
	require.Equal(t, loop.Done, c.writeSSBD(p, x86.SpecCtrlSSBD))
	require.EqualValues(t, 1, c.wantsSSBD())
}

// TestGuestWantsSSBD: what the state says decides, on processors with and without a field for
// it in the VMCB.
func TestGuestWantsSSBD(t *testing.T) {
	for _, features := range []uint32{0, featureSSBD} {
		c, s := &vcpuMem{}, &x86.State{SpecCtrl: x86.SpecCtrlSSBD}
		c.features = features
		loadMSR(c, s)
		require.EqualValues(t, features/featureSSBD, c.wantsSSBD())
		require.Equal(t, features == 0, c.vmcb.Save.SpecCtrl != 0)
		require.Equal(t, features != 0, c.usesSSBD != 0)
		s.SpecCtrl = 0
		storeMSR(c, s)
		require.EqualValues(t, x86.SpecCtrlSSBD, s.SpecCtrl)
	}
}
