package hv

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/hv/msr"
	"ringo/vcpu"
	"ringo/x86"
)

// speculates is hostCPUID with all that guests may see of speculation, told Intel.
func speculates(leaf, sub uint32) (a, b, c, d uint32) {
	a, b, c, d = hostCPUID(leaf, sub)
	switch leaf {
	case 0, 0x80000000:
		b, c, d = 0x756E6547, 0x6C65746E, 0x49656E69
	case x86.CPUIDFeatures:
		d = x86.CPUID7EDXSpecCtrl | x86.CPUID7EDXSTIBP | x86.CPUID7EDXL1DFlush | x86.CPUID7EDXArchCapabilities
	}
	return a, b, c, d
}

// immune is a backend whose processor has ARCH_CAPABILITIES, or gives guests more than CPUID
// names.
type immune struct {
	vcpu.Backend
	arch uint64
	add  []string
}

func (i immune) Caps() vcpu.Caps {
	c := i.Backend.Caps()
	c.ArchCapabilities, c.AddCPUID = i.arch, i.add
	return c
}

// speculating makes a VM of a host that does.
func speculating(t *testing.T, arch uint64) *testVM {
	v := newTestVM(t, nil, forever)
	v.host.CPUID, v.host.Backend = speculates, immune{v.host.Backend, arch, nil}
	return v
}

// TestSpeculationMSRs: each register exists where CPUID says so, and takes what CPUID names.
func TestSpeculationMSRs(t *testing.T) {
	const rdclNo, mdsNo = 1 << 0, 1 << 5
	v := speculating(t, rdclNo|mdsNo)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	c := v.board.cpus[0]
	for _, x := range []struct {
		number uint32
		v      uint64
		want   msr.Result
	}{
		{x86.MSRSpecCtrl, x86.SpecCtrlIBRS | x86.SpecCtrlSTIBP, msr.OK},
		{x86.MSRSpecCtrl, x86.SpecCtrlSSBD, msr.Fault},
		{x86.MSRSpecCtrl, x86.SpecCtrlBHIDisS, msr.Fault},
		{x86.MSRPredCmd, x86.PredCmdIBPB, msr.OK},
		{x86.MSRPredCmd, 2, msr.Fault},
		{x86.MSRFlushCmd, x86.FlushCmdL1D, msr.OK},
		{x86.MSRArchCapabilities, 0, msr.Fault},
	} {
		require.Equal(t, x.want, c.writeRegister(x.number, x.v), "%s = %#x", msr.Name(x.number), x.v)
	}
	got, r := c.readRegister(x86.MSRSpecCtrl)
	require.Equal(t, msr.OK, r)
	require.EqualValues(t, x86.SpecCtrlIBRS|x86.SpecCtrlSTIBP, got)
	got, r = c.readRegister(x86.MSRArchCapabilities)
	require.Equal(t, msr.OK, r)
	require.EqualValues(t, rdclNo|mdsNo, got)
	_, r = c.readRegister(x86.MSRPredCmd)
	require.Equal(t, msr.Fault, r)

	var b bytes.Buffer
	require.NoError(t, v.Save(&b, SaveOptions{Memory: true}))
	traits, err := v.Traits()
	require.NoError(t, err)
	v.close(t)
	w := speculating(t, rdclNo)
	const lost = "the guest counts on ARCH_CAPABILITIES 0x21, which is 0x1 here"
	require.Len(t, w.Misses(traits), 1)
	require.Contains(t, w.Misses(traits)[0], lost, "before anything is on its way")
	require.ErrorContains(t, w.Restore(bytes.NewReader(b.Bytes())), lost)
	w.close(t)
	w = speculating(t, rdclNo|mdsNo|1<<6)
	require.Empty(t, w.Misses(traits))
	require.NoError(t, w.Restore(&b))
	got, _ = w.board.cpus[0].readRegister(x86.MSRSpecCtrl)
	require.EqualValues(t, x86.SpecCtrlIBRS|x86.SpecCtrlSTIBP, got)
	got, _ = w.board.cpus[0].readRegister(x86.MSRArchCapabilities)
	require.EqualValues(t, rdclNo|mdsNo, got, "what the guest has read, on a host that has more")
	b.Reset()
	require.NoError(t, w.Save(&b, SaveOptions{Memory: true}))
	w.close(t)
	w = speculating(t, rdclNo|mdsNo)
	require.NoError(t, w.Restore(&b), "it can go back")
	w.close(t)

	v = newTestVM(t, nil, forever) // a host without any
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	for _, n := range []uint32{x86.MSRSpecCtrl, x86.MSRPredCmd, x86.MSRFlushCmd, x86.MSRArchCapabilities, x86.MSRVirtSpecCtrl} {
		_, r := v.board.cpus[0].readRegister(n)
		require.Equal(t, msr.Unknown, r, msr.Name(n))
		require.Equal(t, msr.Unknown, v.board.cpus[0].writeRegister(n, 0), msr.Name(n))
	}
	v.close(t)
}

// TestVirtSpecCtrl: a guest without SPEC_CTRL turns speculative store bypass off, and it stays
// off where the guest goes.
func TestVirtSpecCtrl(t *testing.T) {
	start := func() *testVM {
		v := newTestVM(t, nil, forever)
		v.host.Backend = immune{v.host.Backend, 0, []string{"virt_ssbd"}}
		return v
	}
	v := start()
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	c := v.board.cpus[0]
	require.Equal(t, msr.Unknown, c.writeRegister(x86.MSRSpecCtrl, x86.SpecCtrlSSBD))
	require.Equal(t, msr.Fault, c.writeRegister(x86.MSRVirtSpecCtrl, x86.SpecCtrlSSBD|x86.SpecCtrlIBRS))
	require.Equal(t, msr.OK, c.writeRegister(x86.MSRVirtSpecCtrl, x86.SpecCtrlSSBD))
	require.EqualValues(t, x86.SpecCtrlSSBD, c.store(x86.GroupMSR).SpecCtrl, "where backends look")
	var b bytes.Buffer
	require.NoError(t, v.Save(&b, SaveOptions{Memory: true}))
	v.close(t)
	w := start()
	require.NoError(t, w.Restore(&b))
	got, r := w.board.cpus[0].readRegister(x86.MSRVirtSpecCtrl)
	require.Equal(t, msr.OK, r)
	require.EqualValues(t, x86.SpecCtrlSSBD, got)
	require.Equal(t, msr.OK, w.board.cpus[0].writeRegister(x86.MSRVirtSpecCtrl, 0))
	require.Zero(t, w.board.cpus[0].store(x86.GroupMSR).SpecCtrl)
	w.close(t)
}

// TestOfferHasImmunities: guests that move know what all hosts' processors do not get wrong.
func TestOfferHasImmunities(t *testing.T) {
	v := speculating(t, 1)
	b, err := Offer(&v.host.Host)
	require.NoError(t, err)
	require.Subset(t, b.Features, []string{"arch_capabilities", "rdcl_no"})
	v.host.Backend = immune{v.host.Backend, 1, []string{"virt_ssbd"}}
	b, err = Offer(&v.host.Host)
	require.NoError(t, err)
	require.Contains(t, b.Features, "virt_ssbd")
}

// TestRestoreFromBuildThatHidSpeculation: the guest goes on with the processor that it knows.
func TestRestoreFromBuildThatHidSpeculation(t *testing.T) {
	v := speculating(t, 0)
	v.cfg.HideCPUID = []string{"spec_ctrl", "ibrs", "ibpb", "intel_stibp", "stibp", "flush_l1d", "arch_capabilities"}
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	var b bytes.Buffer
	require.NoError(t, v.Save(&b, SaveOptions{Memory: true}))
	traits, err := v.Traits()
	require.NoError(t, err)
	v.close(t)
	w := speculating(t, 0)
	require.Empty(t, w.Misses(traits))
	require.NoError(t, w.Restore(&b))
	require.False(t, w.board.policy.Has("spec_ctrl"))
	require.Equal(t, msr.Unknown, w.board.cpus[0].writeRegister(x86.MSRSpecCtrl, 1))
	w.close(t)
}
