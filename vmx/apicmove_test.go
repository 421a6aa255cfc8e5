package vmx

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// arenaBase is the address that an arena says its memory begins at.
const arenaBase = 1 << 32

// moveRig is a vCPU in xAPIC mode with the code at 9000H that is given, on a
// processor that does not serve the page; access makes the exit of an access to
// it, and reports whether Go sees it.
func moveRig(t *testing.T, code string) (r *rig, ram []byte, access func(offset uint64, write bool) (toGo bool)) {
	r = ready(t)
	r.c.features &^= featuresAPIC
	r.c.apicMode = modeSoftware
	h, err := r.arena.Alloc(memory.Page2M)
	require.NoError(t, err)
	require.NoError(t, r.vm.Stage2().Map(0, h, memory.Page2M, memory.RWX, memory.WriteBack))
	ram = arenaBytes[h-arenaBase:][:x86.PageSize2M]
	clear(ram)
	const rights = x86.PTEPresent | x86.PTEWrite | x86.PTEAccessed
	for i, v := range []uint64{0x2000 | rights, 0x3000 | rights, rights | x86.PTEPageSize} {
		for b := range 8 {
			ram[0x1000*(i+1)+b] = byte(v >> (8 * b))
		}
	}
	copy(ram[0x9000:], code)
	r.c.regs[regCR3] = 0x1000
	access = func(offset uint64, write bool) bool {
		r.left(vmcs.ExitReasonEPTViolation, 0)
		r.c.regs[regRIP] = 0x9000
		r.c.exit.gpa, r.c.exit.qualification = x86.APICBaseDefault+offset, eptRead|eptLinearValid|eptFinal
		if write {
			r.c.exit.qualification = eptWrite | eptLinearValid | eptFinal
		}
		_, stop := r.c.handle()
		if stop && r.c.reason == reasonLearn {
			require.False(t, r.v.prepareAgain())
		}
		if stop && r.c.reason == reasonExit {
			var e vcpu.Exit
			fill(r.c, &e)
			require.Equal(t, vcpu.KindStage2, e.Kind)
			require.Equal(t, write, e.Write)
			return true
		}
		return false
	}
	return r, ram, access
}

const (
	storeEAX  = "\x89\x07\x90\x90\x90\x90\x90\x90" // MOV [RDI], EAX
	loadESP   = "\x8B\x27\x90\x90\x90\x90\x90\x90" // MOV ESP, [RDI]
	storeImm  = "\xC7\x07\x55\x00\x00\x00\x90\x90" // MOV dword [RDI], 55H
	storeAL   = "\x88\x07\x90\x90\x90\x90\x90\x90" // MOV [RDI], AL
	addMemory = "\x01\x07\x90\x90\x90\x90\x90\x90" // ADD [RDI], EAX
	tprOffset = vcpu.APICTPR << 4
	eoiOffset = vcpu.APICEOI << 4
)

// TestAPICMove: Go sees the first access of an instruction and no other.
func TestAPICMove(t *testing.T) {
	r, _, access := moveRig(t, storeEAX)
	a := &r.c.area
	a.GPR[x86.RAX] = 0x1234_5678_0000_0035
	require.True(t, access(tprOffset, true), "the first time")
	require.False(t, access(tprOffset, true))
	require.EqualValues(t, 0x35, *a.APIC.Reg(vcpu.APICTPR))
	require.EqualValues(t, 0x9002, r.c.regs[regRIP])
	require.EqualValues(t, 1, a.Fast[vcpu.KindStage2])

	r, _, access = moveRig(t, loadESP)
	a = &r.c.area
	*a.APIC.Reg(vcpu.APICLDR) = 0x7700_0000
	r.c.regs[regRSP] = ^uint64(0)
	access(vcpu.APICLDR<<4, false)
	require.False(t, access(vcpu.APICLDR<<4, false))
	require.EqualValues(t, 0x7700_0000, r.c.regs[regRSP], "the upper half is cleared")
	require.NotZero(t, r.c.dirty&partSP)

	// The end of a level-triggered interrupt, and an interrupt to oneself.
	r, _, access = moveRig(t, storeImm)
	a = &r.c.area
	apic.SetIRR(a, 0x51, true)
	r.entered(t)
	require.EqualValues(t, 0x51, eventVector(r.taken()))
	access(eoiOffset, true)
	require.False(t, access(eoiOffset, true))
	require.Equal(t, reasonEOI, r.c.reason)
	require.EqualValues(t, 0x51, r.c.reasonData)

	r, _, access = moveRig(t, storeEAX)
	r.c.area.GPR[x86.RAX] = 1<<18 | 0x61
	access(vcpu.APICICR<<4, true)
	require.False(t, access(vcpu.APICICR<<4, true))
	r.entered(t)
	require.EqualValues(t, 0x61, eventVector(r.taken()))
}

// TestAPICMoveToGo: whatever is not a plain MOV of a register goes to Go.
func TestAPICMoveToGo(t *testing.T) {
	for _, code := range []string{storeAL, addMemory} {
		_, _, access := moveRig(t, code)
		access(tprOffset, true)
		require.True(t, access(tprOffset, true), "% x", code)
	}
	for name, spoil := range map[string]func(r *rig, ram []byte){
		"x2APIC mode":     func(r *rig, _ []byte) { apic.WriteBase(&r.c.area, enabled|x86.APICBaseX2APIC, 0) },
		"a disabled APIC": func(r *rig, _ []byte) { r.c.area.APICBase &^= x86.APICBaseEnable },
		"single-step":     func(r *rig, _ []byte) { r.c.regs[regRFLAGS] |= x86.FlagTF },
		"an event":        func(r *rig, _ []byte) { r.c.event = vmcs.EventValid | x86.VectorPF },
		"changed code":    func(_ *rig, ram []byte) { ram[0x9001] = 0x47 },
		"changed tables":  func(_ *rig, ram []byte) { ram[0x2000] ^= x86.PTEWrite },
		"32-bit code":     func(r *rig, _ []byte) { r.c.regs[regAR+x86.CS] &^= x86.AttrL },
		"a new stage 2":   func(r *rig, _ []byte) { r.c.ack.Add(1) },
	} {
		r, ram, access := moveRig(t, storeEAX)
		access(tprOffset, true)
		require.False(t, access(tprOffset, true))
		spoil(r, ram)
		require.True(t, access(tprOffset, true), name)
	}
	_, _, access := moveRig(t, storeEAX)
	access(tprOffset, true)
	require.True(t, access(tprOffset+4, true), "between registers")
	require.True(t, access(tprOffset, false), "the processor says that it reads")
}

// TestAPICMoveOfThePage: the same where the processor serves the page and leaves
// an access to software.
func TestAPICMoveOfThePage(t *testing.T) {
	r, _, access := moveRig(t, loadESP)
	*r.c.area.APIC.Reg(vcpu.APICPPR) = 0x40
	access(vcpu.APICPPR<<4, false)
	r.left(vmcs.ExitReasonAPICAccess, 0)
	r.c.regs[regRIP] = 0x9000
	r.c.exit.qualification = accessRead<<accessTypeShift | vcpu.APICPPR<<4
	_, stop := r.c.handle()
	require.False(t, stop)
	require.EqualValues(t, 0x40, r.c.regs[regRSP])
	require.EqualValues(t, 0x9002, r.c.regs[regRIP])
}
