package insn

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86"
)

// Selectors of the tests' GDT.
const (
	gdtAt       = 0x9000
	selData     = 0x08
	selReadOnly = 0x10
	selCode32   = 0x18
	selCode64   = 0x20
	selAbsent   = 0x28
	selProgram  = 0x30 // data of privilege level 3
	selTSS      = 0x38 // 16 bytes in long mode
	selLDT      = 0x48
	selGate     = 0x58
	selBeyond   = 0x60
)

// tables is flatState with a GDT, and its first code segment in CS.
func tables(m *testMachine, mode Mode) *x86.State {
	s := flatState(m, mode)
	put := func(sel, attr uint32, base uint64) {
		g := x86.Segment{Attr: attr | x86.AttrG, Limit: 0xFFFFFFFF, Base: base}
		m.put64(gdtAt+uint64(sel), g.Descriptor())
	}
	const data = x86.AttrData&^x86.TypeAccessed | x86.AttrDB
	put(selData, data, 0x1234000)
	put(selReadOnly, data&^x86.TypeWritable, 0)
	put(selCode32, x86.AttrCode&^x86.TypeAccessed|x86.AttrDB, 0)
	put(selCode64, x86.AttrCode|x86.AttrL, 0)
	put(selAbsent, data&^x86.AttrP, 0)
	put(selProgram, data|3<<x86.AttrDPLShift, 0)
	put(selTSS, x86.AttrP|x86.TypeTSS, 0x5000)
	put(selLDT, x86.AttrP|x86.TypeLDT, 0x6000)
	put(selGate, x86.AttrP|x86.TypeCallGate, 0)
	s.GDTR = x86.Table{Base: gdtAt, Limit: selBeyond - 1}
	s.Seg[x86.CS].Selector = selCode32
	if mode == Mode64 {
		s.Seg[x86.CS].Selector = selCode64
	}
	return s
}

// selector gives a device register, from which tests load selectors, a value.
func selector(m *testMachine, s *x86.State, sel uint64) *x86.State {
	s.GPR[x86.RBX], m.device = mmioAt, sel
	return s
}

func TestMovSegment(t *testing.T) {
	for _, mode := range []Mode{Mode32, Mode64} {
		m := &testMachine{}
		s := selector(m, tables(m, mode), selData)
		require.Equal(t, Result{Segments: true}, run(t, m, s, "8e 23")) // MOV FS, [RBX]
		require.Equal(t, []access{{false, mmioAt, 2, 0}}, m.log)
		want := x86.Segment{Selector: selData, Attr: x86.AttrData | x86.AttrDB | x86.AttrG, Limit: 0xFFFFFFFF, Base: 0x1234000}
		require.Equal(t, want, s.Seg[x86.FS])
		d, _ := m.Load64(gdtAt + selData)
		require.NotZero(t, d&(x86.TypeAccessed<<40), "marked as used")

		s.RIP = codeAt
		run(t, m, selector(m, s, 0), "8e 23")
		require.False(t, s.Seg[x86.FS].Usable())

		// SS defers what comes behind it, by one instruction.
		s.RIP, s.RFLAGS = codeAt, s.RFLAGS|x86.FlagTF
		require.Equal(t, Result{Segments: true}, run(t, m, selector(m, s, selData), "8e 13"))
		require.True(t, s.Interrupt.MovSSShadow)
		s.RIP = codeAt
		require.True(t, run(t, m, s, "8e 13").Segments)
		require.False(t, s.Interrupt.MovSSShadow)
	}
}

func TestPopSegment(t *testing.T) {
	m := &testMachine{device: selData}
	s := tables(m, Mode64)
	s.GPR[x86.RSP] = mmioAt
	run(t, m, s, "0f a9") // POP GS
	require.EqualValues(t, selData, s.Seg[x86.GS].Selector)
	require.EqualValues(t, mmioAt+8, s.GPR[x86.RSP])
	m.device, s.RIP = selAbsent, codeAt
	require.Equal(t, Fault{Vector: x86.VectorNP, HasError: true, ErrorCode: selAbsent}, faultOf(t, m, s, "0f a9"))
}

func TestLoadFar(t *testing.T) {
	m := &testMachine{}
	s := tables(m, Mode32)
	s.GPR[x86.RBX] = dataAt
	m.put64(dataAt, selData<<32|0x55667788)
	run(t, m, s, "0f b2 23") // LSS ESP, [EBX]
	require.EqualValues(t, 0x55667788, s.GPR[x86.RSP])
	require.EqualValues(t, selData, s.Seg[x86.SS].Selector)
	s.RIP = codeAt
	run(t, m, s, "c4 0b") // LES ECX, [EBX]
	require.EqualValues(t, 0x55667788, s.GPR[x86.RCX])
	require.EqualValues(t, selData, s.Seg[x86.ES].Selector)
}

// TestSelectorFaults are the checks of the manuals, in their order.
func TestSelectorFaults(t *testing.T) {
	const ds, ss = "8e 1b", "8e 13"
	fault := func(vector uint8, sel uint32) Fault { return Fault{Vector: vector, HasError: true, ErrorCode: sel} }
	for _, c := range []struct {
		code string
		sel  uint64
		cpl  uint8
		want Fault
	}{
		{ds, selBeyond, 0, fault(x86.VectorGP, selBeyond)},
		{ds, selData | x86.SelectorTI, 0, fault(x86.VectorGP, selData|x86.SelectorTI)},
		{ds, selTSS, 0, fault(x86.VectorGP, selTSS)},
		{ds, selAbsent, 0, fault(x86.VectorNP, selAbsent)},
		{ds, selData | 3, 0, fault(x86.VectorGP, selData)},
		{ds, selData, 3, fault(x86.VectorGP, selData)},
		{ss, 0, 0, gp0},
		{ss, selReadOnly, 0, fault(x86.VectorGP, selReadOnly)},
		{ss, selProgram, 0, fault(x86.VectorGP, selProgram)},
		{ss, selAbsent, 0, fault(x86.VectorSS, selAbsent)},
		{"0f 00 1b", 0, 0, gp0},
		{"0f 00 1b", selData, 0, fault(x86.VectorGP, selData)},
		{"0f 00 1b", selTSS, 3, gp0},
		{"0f 00 13", selTSS, 0, fault(x86.VectorGP, selTSS)},
	} {
		m := &testMachine{}
		s := selector(m, tables(m, Mode32), c.sel)
		s.CPL = c.cpl
		require.Equal(t, c.want, faultOf(t, m, s, c.code), "%s with %#x at CPL %d", c.code, c.sel, c.cpl)
	}
	for sel, want := range map[uint64]Fault{
		0: gp0, selData: fault(x86.VectorGP, selData), selCode32 | 3: fault(x86.VectorGP, selCode32),
	} {
		m := &testMachine{}
		s := tables(m, Mode32)
		s.GPR[x86.RBX] = dataAt
		m.put64(dataAt, sel<<32)
		require.Equal(t, want, faultOf(t, m, s, "ff 2b"), "far jump to %#x", sel)
		m.put64(dataAt, selGate<<32)
		var e Emulator
		_, err := e.Step(m, s, nil)
		require.ErrorIs(t, err, ErrUnsupported, "a call gate")
	}
}

func TestSystemSegments(t *testing.T) {
	for _, mode := range []Mode{Mode32, Mode64} {
		m := &testMachine{}
		s := selector(m, tables(m, mode), selTSS)
		base := uint64(0x5000)
		if mode == Mode64 {
			m.put64(gdtAt+selTSS+8, 0xFFFF8000)
			base |= 0xFFFF8000 << 32
		}
		run(t, m, s, "0f 00 1b") // LTR
		require.Equal(t, base, s.Seg[x86.TR].Base)
		require.EqualValues(t, x86.TypeTSSBusy, s.Seg[x86.TR].Type())
		s.RIP = codeAt
		require.Equal(t, Fault{Vector: x86.VectorGP, HasError: true, ErrorCode: selTSS}, faultOf(t, m, s, "0f 00 1b"), "busy")

		m.put64(gdtAt+selLDT+8, 0)
		run(t, m, selector(m, s, selLDT), "0f 00 13") // LLDT
		require.EqualValues(t, 0x6000, s.Seg[x86.LDTR].Base)
		m.log, s.RIP = nil, codeAt
		run(t, m, s, "0f 00 0b") // STR
		require.Equal(t, []access{{true, mmioAt, 2, selTSS}}, m.log)
	}
	m := &testMachine{}
	s := flatState(m, Mode16)
	s.CR0 &^= x86.CR0PE
	require.Equal(t, ud, faultOf(t, m, s, "0f 00 1f"), "not in real mode")
	run(t, m, s, "8e d8") // MOV DS, AX
	require.Zero(t, s.Seg[x86.DS].Base)
	s.RIP, s.GPR[x86.RAX] = codeAt, 0x1234
	run(t, m, s, "8e d8")
	require.Equal(t, x86.Segment{Selector: 0x1234, Attr: s.Seg[x86.DS].Attr, Limit: 0xFFFFFFFF, Base: 0x12340}, s.Seg[x86.DS])
}

// TestMMX: MMX uses the x87's registers, whose stack may begin anywhere.
func TestMMX(t *testing.T) {
	m := &testMachine{device: 0x1122334455667788}
	s := flatState(m, Mode64)
	s.GPR[x86.RBX] = mmioAt
	image := s.XSAVE[:]
	st := func(i int) []byte { return image[x86.XSaveST0+16*i:][:10] }
	image[x86.XSaveHeader] = x86.XCR0X87
	binary.LittleEndian.PutUint16(image[x86.XSaveFSW:], 6<<fswTopShift|1)
	for i := range 8 {
		st(i)[0] = byte(i)
	}
	run(t, m, s, "0f 6f 1b") // MOVQ MM3, [RBX]
	require.Equal(t, []byte{0x88, 0x77, 0x66, 0x55, 0x44, 0x33, 0x22, 0x11, 0xFF, 0xFF}, st(3))
	for i, was := range []byte{2, 3, 4, 0x88, 6, 7, 0, 1} { // register 6 was ST(0)
		require.Equal(t, was, st(i)[0])
	}
	require.EqualValues(t, 1, binary.LittleEndian.Uint16(image[x86.XSaveFSW:]))
	require.EqualValues(t, 0xFF, image[x86.XSaveFTW])
	m.log, s.RIP = nil, codeAt
	run(t, m, s, "0f 7e 1b") // MOVD [RBX], MM3
	require.Equal(t, []access{{true, mmioAt, 4, 0x55667788}}, m.log)

	image[x86.XSaveHeader], s.RIP = 0, codeAt
	run(t, m, s, "0f 7f 1b")
	require.Equal(t, access{true, mmioAt, 8, 0}, m.log[1], "initial state is all zero")
	require.EqualValues(t, x86.FCWInit, binary.LittleEndian.Uint16(image[x86.XSaveFCW:]))

	s.RIP = codeAt
	binary.LittleEndian.PutUint16(image[x86.XSaveFSW:], fswES)
	require.Equal(t, Fault{Vector: x86.VectorMF}, faultOf(t, m, s, "0f 7f 1b"))
	s.CR0 |= x86.CR0TS
	require.Equal(t, Fault{Vector: x86.VectorNM}, faultOf(t, m, s, "0f 7f 1b"))
	s.CR0 |= x86.CR0EM
	require.Equal(t, ud, faultOf(t, m, s, "0f 7f 1b"))
}
