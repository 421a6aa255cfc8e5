package hv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86"
	"ringo/x86/asm"
)

// raises reports whether code raises #GP in a VM.
func raises(t *testing.T, change func(*Config), code func(*asm.Asm)) (*testVM, bool) {
	v := newTestVM(t, change, func(a *asm.Asm) {
		a.Mov(asm.ESP, asm.Imm(0x280000))
		idt32(a, x86.VectorGP, "handler")
		code(a)
		exit(a, 0)
		a.Label("handler")
		exit(a, 1)
	})
	v.host.fake.Nested = []string{"svm", "npt"} // for a VM that asks for it
	require.NoError(t, v.Start())
	r := v.wait(t)
	t.Cleanup(func() { v.close(t) })
	require.Equal(t, CauseDebugExit, r.Cause, "%v\n%v", r, r.Report)
	require.LessOrEqual(t, r.Code, uint32(1), "the guest found a wrong value")
	return v, r.Code == 1
}

func TestMissingMSRs(t *testing.T) {
	const pState0, exCfg, unknown, vpRuntime, tpr = 0xC001_0064, 0xC001_102C, 0x1234567, 0x4000_0010, 0x4000_0072
	for _, c := range []struct {
		machine string
		ignore  bool
		msr     int64
		faults  bool
		logged  string
	}{
		{MachineRingo3, false, pState0, true, "WRMSR 0xc0010064 = 0x5: no such register, #GP (1 times), at RIP 0x"},
		{MachineRingo3, false, tpr, true, "WRMSR 0x40000072 = 0x5: refused, #GP"},
		{MachineRingo4, false, pState0, false, ""},
		{MachineRingo4, false, exCfg, false, ""},
		{MachineRingo4, false, unknown, true, "no such register, #GP"},
		{MachineRingo4, true, unknown, false, "RDMSR 0x1234567: no such register, ignored"},
		{MachineRingo4, true, x86.MSRMTRRCap, true, "refused, #GP"},
		{MachineRingo4, false, vpRuntime, true, "WRMSR 0x40000010"},
	} {
		v, faults := raises(t, func(k *Config) { k.Machine, k.IgnoreMSRs, k.HyperV = c.machine, c.ignore, true }, func(a *asm.Asm) {
			wrmsr(a, c.msr, 5)
			rdmsr(a, c.msr)
			expect(a, 0)
		})
		require.Equal(t, c.faults, faults, "%+v", c)
		require.Equal(t, c.logged != "", v.host.logged("MSR"), "%+v", c)
		require.True(t, v.host.logged(c.logged), "%+v: %s", c, v.host.lines())
	}
}

// 9front initializes bank 0 whenever CPUID shows MCA, before it can handle #GP.
func TestMachineCheckBank0(t *testing.T) {
	for _, machine := range []string{MachineRingo1, MachineRingo2, MachineRingo3, MachineRingo4} {
		_, faults := raises(t, func(c *Config) { c.Machine = machine }, func(a *asm.Asm) {
			for msr := int64(x86.MSRMC0Ctl); msr <= x86.MSRMC0Misc; msr++ {
				wrmsr(a, msr, 5)
				rdmsr(a, msr)
				expect(a, 0)
			}
		})
		require.False(t, faults, machine)
	}
}

// A 32-bit guest enables the page, and sends itself an IPI whose handler leaves through the #GP exit.
func TestHypercallOfAGuest(t *testing.T) {
	const page, vector = 0x30_0000, 0x41
	_, interrupted := raises(t, func(c *Config) { c.Machine, c.HyperV = MachineRingo4, true }, func(a *asm.Asm) {
		idt32(a, vector, "handler")
		wrmsr(a, x86.MSRAPICBase, x86.APICBaseDefault|0xD00)
		wrmsr(a, x86.MSRx2APICBase+0xF, 0x1FF)
		wrmsr(a, 0x4000_0000, 1)
		wrmsr(a, 0x4000_0001, page|1)
		for reg, v := range map[asm.Reg]int64{asm.EAX: 0x1000B, asm.EDX: 0, asm.EBX: 0, asm.ECX: vector, asm.EDI: 0, asm.ESI: 1} {
			a.Mov(reg, asm.Imm(v))
		}
		a.Vmmcall()
		expect(a, 0)
		a.Sti()
		a.Nop()
		a.Nop()
	})
	require.True(t, interrupted)
}
