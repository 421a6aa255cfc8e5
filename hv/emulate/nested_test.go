package emulate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// innerGuest is a vCPU in L2. L1 maps its pages one to one, except for the pages in moved. There, 0 means not present.
type innerGuest struct {
	vcpu.Nester
	moved     map[memory.GPA]memory.GPA
	reflected []vcpu.L2Fault
	// interceptsDebug makes it a VT-x guest whose L1 intercepts #DB, and debugExit is the cause that L1 has got.
	interceptsDebug bool
	debugExit       uint64
}

func (*innerGuest) InL2() bool { return true }

func (g *innerGuest) Translate(gpa memory.GPA, _ memory.Prot) memory.Translation {
	switch to, moved := g.moved[gpa&^0xFFF]; {
	case !moved:
		return memory.Translation{GPA: gpa}
	case to == 0:
		return memory.Translation{Outcome: memory.NotPresent}
	default:
		return memory.Translation{GPA: to | gpa&0xFFF}
	}
}

func (g *innerGuest) ReflectFault(f vcpu.L2Fault) {
	f.Access &= memory.Write
	f.Result = memory.Translation{}
	g.reflected = append(g.reflected, f)
}

func (g *innerGuest) ReflectDebug(cause uint64) bool {
	if g.interceptsDebug {
		g.debugExit = cause
	}
	return g.interceptsDebug
}

const l2Code, l2Device, l2Data, l1Code = 0x50_0000, 0x51_0000, 0x52_0000, 0x60_0000

// newInnerRig has L2 at code, with RSI at the probe and RDI at the last two bytes of a page.
func newInnerRig(t *testing.T, code ...byte) (*rig, *innerGuest) {
	b, g := newRig(t), &innerGuest{moved: map[memory.GPA]memory.GPA{l2Code: l1Code, l2Device: probeAt}}
	b.machine.second.nester, b.code.second.nester = g, g
	require.NoError(t, b.space.WriteAt(code, l1Code))
	s := b.long(l2Code)
	s.GPR[x86.RSI], s.GPR[x86.RDI], s.GPR[x86.RCX] = l2Device, l2Data-2, 5
	b.load(s)
	return b, g
}

func TestTransferOfL2FollowsTheTablesOfL1(t *testing.T) {
	b, g := newInnerRig(t, 0x8B, 0x06) // MOV EAX, [RSI]
	require.NoError(t, b.Device(&vcpu.Exit{GPA: probeAt}))
	require.NoError(t, b.space.WriteAt([]byte{0x8A, 0x06}, l1Code+0x1000)) // MOV AL, [RSI]
	for range 2 {
		b.area.RIP = l2Code
		require.True(t, b.Transfer(&vcpu.Exit{GPA: probeAt}))
		g.moved[l2Code] += 0x1000
	}
	require.Equal(t, []probed{{size: 4}, {size: 4}, {size: 1}}, b.probe.log)
}

func TestL1GetsTheFaultOfAnEmulatedInstruction(t *testing.T) {
	b, g := newInnerRig(t, 0xF3, 0xA4) // REP MOVSB
	g.moved[l2Data] = 0
	require.NoError(t, b.Device(&vcpu.Exit{GPA: probeAt}))
	require.Equal(t, [2]uint64{l2Code, 3}, [2]uint64{b.area.RIP, b.area.GPR[x86.RCX]})
	require.Len(t, b.probe.log, 2, "the device is not read for the byte that cannot be stored")
	g.moved[pml4At] = 0
	require.NoError(t, b.Device(&vcpu.Exit{GPA: probeAt}))
	require.Equal(t, []vcpu.L2Fault{
		{Linear: l2Data, GPA: l2Data, Access: memory.Write},
		{Linear: l2Code, GPA: pml4At, Walk: true},
	}, g.reflected)
}

func TestInterceptedStepLeavesTheDebugRegisters(t *testing.T) {
	for _, intercepted := range []bool{false, true} {
		b, g := newInnerRig(t, 0x8B, 0x06) // MOV EAX, [RSI]
		g.interceptsDebug = intercepted
		b.area.RFLAGS |= x86.FlagTF
		require.NoError(t, b.Device(&vcpu.Exit{GPA: probeAt}))
		require.Equal(t, intercepted, g.debugExit == x86.DR6BS)
		require.Equal(t, intercepted, b.regs.Store(x86.GroupDR).DR6&x86.DR6BS == 0)
	}
}

func TestL2CannotExchangeTheInstructionOfItsExit(t *testing.T) {
	for name, c := range map[string]struct {
		exit vcpu.Exit
		code []byte
	}{
		"OUT for a store":    {vcpu.Exit{Kind: vcpu.KindStage2}, []byte{0xEE}},
		"CR3 for CR4":        {vcpu.Exit{Kind: vcpu.KindCR, CR: 4, Write: true}, []byte{0x0F, 0x22, 0xD8}},
		"DR7 for RDPMC":      {vcpu.Exit{Kind: vcpu.KindInsn}, []byte{0x0F, 0x23, 0xF8}},
		"four ports for one": {vcpu.Exit{Kind: vcpu.KindPIO, Size: 1, Write: true}, []byte{0x6F}},
	} {
		b, _ := newInnerRig(t, c.code...)
		require.NoError(t, b.emulate(&c.exit, GroupsUsed), name)
		ev, _ := b.v.Pending()
		require.Equal(t, [2]uint64{l2Code, x86.VectorUD}, [2]uint64{b.area.RIP, uint64(ev.Vector)}, name)
	}
}
