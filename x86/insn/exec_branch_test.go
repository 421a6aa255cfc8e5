package insn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86"
)

// TestNearBranches takes targets from a device and return addresses from a stack in
// one.
func TestNearBranches(t *testing.T) {
	const target, stack = 0x2000, mmioAt + 0x100
	read := func(at uint64, size uint8) access { return access{false, at, size, 0} }
	for _, c := range []struct {
		name, code string
		mode       Mode
		rsp        uint64 // after
		rip        uint64
		log        []access
	}{
		{"JMP m64", "ff 23", Mode64, stack, target, []access{read(mmioAt, 8)}},
		{"JMP m64 with 66", "66 ff 23", Mode64, stack, target, []access{read(mmioAt, 8)}},
		{"JMP m32", "ff 23", Mode32, stack, target, []access{read(mmioAt, 4)}},
		{"CALL m64", "ff 13", Mode64, stack - 8, target, []access{read(mmioAt, 8), {true, stack - 8, 8, codeAt + 2}}},
		{"CALL m32", "ff 13", Mode32, stack - 4, target, []access{read(mmioAt, 4), {true, stack - 4, 4, codeAt + 2}}},
		{"CALL rel32", "e8 fb 0f 00 00", Mode64, stack - 8, target, []access{{true, stack - 8, 8, codeAt + 5}}},
		{"CALL rel16", "66 e8 fc 0f", Mode32, stack - 2, target, []access{{true, stack - 2, 2, codeAt + 4}}},
		{"JMP rel8", "eb fe", Mode64, stack, codeAt, nil},
		{"RET", "c3", Mode64, stack + 8, target, []access{read(stack, 8)}},
		{"RET imm16", "c2 10 00", Mode32, stack + 4 + 0x10, target, []access{read(stack, 4)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := &testMachine{device: target}
			s := flatState(m, c.mode)
			s.GPR[x86.RBX], s.GPR[x86.RSP] = mmioAt, stack
			require.Equal(t, StatusDone, run(t, m, s, c.code).Status)
			require.Equal(t, c.log, m.log)
			require.Equal(t, c.rsp, s.GPR[x86.RSP])
			require.Equal(t, c.rip, s.RIP)
		})
	}
}

// TestBranchFaults: a target that code cannot have faults before anything happens.
func TestBranchFaults(t *testing.T) {
	m := &testMachine{}
	s := flatState(m, Mode64)
	s.GPR[x86.RBX] = dataAt
	m.put64(dataAt, 1<<60)
	m.put64(stackAt, 1<<60)
	for _, code := range []string{"ff 23", "ff 13", "c3"} {
		require.Equal(t, gp0, faultOf(t, m, s, code), code)
	}
	s = flatState(m, Mode32)
	s.GPR[x86.RBX], s.Seg[x86.CS].Limit = dataAt, 0xFFFF
	m.put64(dataAt, 0x10000)
	require.Equal(t, gp0, faultOf(t, m, s, "ff 23"))
	s.Seg[x86.SS].Limit = 0x1000
	m.put64(dataAt, 0x2000)
	require.Equal(t, ss0, faultOf(t, m, s, "ff 13"))
}

// TestKnownIsOfOneAccess: the processor's translation of an access to the stack is not
// taken for the translation of the operand, which has the same place in its page.
func TestKnownIsOfOneAccess(t *testing.T) {
	m := &testMachine{}
	s := flatState(m, Mode64)
	s.GPR[x86.RBX], s.GPR[x86.RSP] = dataAt+0x20, mmioAt+0x28
	m.put64(dataAt+0x20, 0x1234)
	e := Emulator{Known: Known{Valid: true, Write: true, GPA: mmioAt + 0x20}}
	_, err := e.Step(m, s, code(t, "ff 33 90")) // PUSH [RBX]
	require.NoError(t, err)
	require.Equal(t, []access{{true, mmioAt + 0x20, 8, 0x1234}}, m.log)
}

func TestFarBranches(t *testing.T) {
	const target = 0x2000
	for _, c := range []struct {
		name, code string
		from, to   Mode
		rsp        uint64
	}{
		{"JMP ptr16:32", "ea 00 20 00 00 18 00", Mode32, Mode32, stackAt},
		{"JMP ptr16:32 to 64-bit code", "ea 00 20 00 00 20 00", Mode32, Mode64, stackAt},
		{"JMP m16:32", "ff 2b", Mode64, Mode64, stackAt},
		{"CALL m16:32", "ff 1b", Mode64, Mode64, stackAt - 8},
		{"RETF", "cb", Mode64, Mode64, stackAt + 8},
		{"RETF imm16", "ca 08 00", Mode32, Mode32, stackAt + 16},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := &testMachine{}
			s := tables(m, c.from)
			if c.to == Mode64 && c.from == Mode32 { // compatibility mode
				long := flatState(m, Mode64)
				s.CR0 = long.CR0
				s.CR3 = long.CR3
				s.CR4 = long.CR4
				s.EFER = long.EFER
			}
			sel := uint64(selCode32)
			if c.to == Mode64 {
				sel = selCode64
			}
			s.GPR[x86.RBX] = dataAt
			m.put64(dataAt, sel<<32|target)
			m.put64(stackAt, sel<<32|target)
			r := run(t, m, s, c.code)
			require.Equal(t, Result{Segments: true}, r)
			require.Equal(t, c.to, ModeOf(s))
			require.EqualValues(t, target, s.RIP)
			require.Equal(t, c.rsp, s.GPR[x86.RSP])
			require.EqualValues(t, sel, s.Seg[x86.CS].Selector)
			if c.rsp < stackAt {
				pushed, _ := m.Load64(stackAt - 8)
				require.EqualValues(t, selCode64<<32|codeAt+2, pushed)
			}
		})
	}
}
