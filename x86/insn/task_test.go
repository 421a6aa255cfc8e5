package insn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86"
)

const oldTSS, newTSS, selOld = 0x5800, 0x5000, selGate

// twoTasks runs in the task of oldTSS. newTSS has its fields at the offsets of the SDM's
// figure "32-Bit Task-State Segment".
func twoTasks(change map[uint64]uint32) (*testMachine, *x86.State) {
	m := &testMachine{}
	s := tables(m, Mode32)
	s.Seg[x86.TR] = x86.Segment{Selector: selOld, Attr: x86.AttrP | x86.TypeTSSBusy, Limit: 0x67, Base: oldTSS}
	m.put64(gdtAt+selOld, s.Seg[x86.TR].Descriptor())
	for _, i := range []int{x86.ES, x86.SS, x86.DS, x86.FS, x86.GS} {
		s.Seg[i].Selector = selData
	}
	flat := x86.Segment{Attr: x86.AttrData | x86.AttrDB | x86.AttrG, Limit: 0xFFFFFFFF}
	m.put64(gdtAt+selData, flat.Descriptor())
	s.GPR[x86.RDI] = 11
	fields := map[uint64]uint32{0x20: 0x2000, 0x24: x86.FlagIF, 0x38: 0x4000, 0x44: 22, 0x4C: selCode32, 0x50: selData, 0x54: selReadOnly, 0x60: selLDT}
	for _, all := range []map[uint64]uint32{fields, change} {
		for at, v := range all {
			_ = m.Store(newTSS+at, 4, uint64(v))
		}
	}
	return m, s
}

func TestTaskGateAndReturn(t *testing.T) {
	m, s := twoTasks(nil)
	word := func(at uint64) uint64 {
		v, _ := m.Load(at, 4)
		return v
	}
	busy := func(sel uint64) bool { return word(gdtAt+sel+4)&(2<<8) != 0 }
	var e Emulator
	r, err := e.SwitchTask(m, s, TaskSwitch{Selector: selTSS, Event: true, HasError: true, ErrorCode: 0x1234})
	require.NoError(t, err)
	require.Equal(t, Result{Segments: true}, r)
	require.Equal(t, []uint64{0x2000, x86.FlagNT | x86.FlagIF | 2, 22, 0x3FFC, 0x1234}, []uint64{s.RIP, s.RFLAGS, s.GPR[x86.RDI], s.GPR[x86.RSP], word(0x3FFC)})
	require.Equal(t, []uint64{selOld, codeAt, 11}, []uint64{word(newTSS), word(oldTSS + 0x20), word(oldTSS + 0x44)})
	require.True(t, busy(selOld) && busy(selTSS) && s.CR0&x86.CR0TS != 0)
	require.EqualValues(t, 0x6000, s.Seg[x86.LDTR].Base)
	require.False(t, s.Seg[x86.ES].Usable() || s.Seg[x86.DS].CanWrite())

	r, err = e.SwitchTask(m, s, TaskSwitch{Selector: selOld, Event: true})
	require.NoError(t, err)
	require.Equal(t, Result{Status: StatusFault, Fault: Fault{Vector: x86.VectorGP, HasError: true, ErrorCode: selOld}}, r, "it is busy")

	require.NoError(t, m.Store(0x2000, 1, 0xCF)) // IRET
	r, err = e.SwitchTask(m, s, TaskSwitch{Selector: selOld, Return: true})
	require.NoError(t, err)
	require.Equal(t, Result{Segments: true}, r)
	require.Equal(t, []uint64{codeAt, 11, 0x2001, x86.FlagIF | 2}, []uint64{s.RIP, s.GPR[x86.RDI], word(newTSS + 0x20), word(newTSS + 0x24)})
	require.True(t, busy(selOld) && !busy(selTSS))
}

func TestFaultsInTheNewTask(t *testing.T) {
	for at, want := range map[uint64]Fault{
		0x4C: {Vector: x86.VectorTS, ErrorCode: selData},
		0x50: {Vector: x86.VectorTS, ErrorCode: selReadOnly},
		0x58: {Vector: x86.VectorNP, ErrorCode: selAbsent},
		0x60: {Vector: x86.VectorTS, ErrorCode: selData},
	} {
		m, s := twoTasks(map[uint64]uint32{at: want.ErrorCode})
		r, err := new(Emulator).SwitchTask(m, s, TaskSwitch{Selector: selTSS, Event: true})
		require.NoError(t, err)
		want.HasError = true
		require.Equal(t, Result{Status: StatusFault, Segments: true, Fault: want}, r)
		require.True(t, s.Seg[x86.CS].IsCode() && s.Seg[x86.SS].CanWrite(), "the processor can enter this state")
	}
}

func TestVirtual8086Task(t *testing.T) {
	m, s := twoTasks(map[uint64]uint32{0x24: x86.FlagVM, 0x4C: 0xB800, 0x64: 1})
	r, err := new(Emulator).SwitchTask(m, s, TaskSwitch{Selector: selTSS, Event: true})
	require.NoError(t, err)
	require.True(t, r.SingleStep && s.Virtual8086() && s.CPL == 3)
	require.Equal(t, x86.Segment{Selector: 0xB800, Base: 0xB8000, Limit: 0xFFFF, Attr: 0xF3}, s.Seg[x86.CS])
}
