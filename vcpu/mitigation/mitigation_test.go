package mitigation

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/arch/x86/x86asm"

	"ringo/x86"
)

// room is an empty slot as the macro of the stubs makes it.
func room(s Slot) []byte {
	return append(s.head(), bytes.Repeat([]byte{opNOP}, SlotSize-8)...)
}

// stub is the text of a stub with an instruction around each slot.
func stub(slots ...Slot) []byte {
	text := []byte{0xF4}
	for _, s := range slots {
		text = append(append(text, room(s)...), 0xF4)
	}
	return text
}

// instructions decodes code.
func instructions(t *testing.T, code []byte) (out []string) {
	t.Helper()
	for len(code) > 0 {
		in, err := x86asm.Decode(code, 64)
		require.NoError(t, err)
		out = append(out, in.String())
		code = code[in.Len:]
	}
	return out
}

func TestOption(t *testing.T) {
	for s, want := range map[string]Option{"": Auto, "auto": Auto, "off": Off, "all": All, "no-barrier": NoBarrier} {
		o, err := ParseOption(s)
		require.NoError(t, err)
		require.Equal(t, want, o)
	}
	_, err := ParseOption("some")
	require.ErrorIs(t, err, ErrOption)

	for _, c := range []struct {
		o                      Option
		needed, possible, want bool
	}{
		{Auto, true, true, true}, {Auto, false, true, false}, {Auto, true, false, false},
		{NoBarrier, true, true, true}, {NoBarrier, false, true, false},
		{All, false, true, true}, {All, true, false, false}, {Off, true, true, false},
	} {
		require.Equal(t, c.want, c.o.Wants(c.needed, c.possible), "%v", c)
	}
}

func TestFill(t *testing.T) {
	list := []Mitigation{
		{Name: "late", Why: "a reason", Slot: Exit, Code: FlushL1D(), Needed: true, Possible: true},
		{Name: "first", Slot: Entry, Code: VERW(8), Flag: 4, Needed: true, Possible: true},
		{Name: "second", Slot: Entry, Code: VERW(0), Flag: 8, Possible: true},
		{Name: "third", Slot: Entry, Code: IBPB(), Needed: true},
		{Name: "no code", Flag: 1, Set: Bits{MSR: 0x48, Bits: 2}, Needed: true, Possible: true},
	}
	text := stub(Early, Entry, Exit)
	require.Equal(t, Early, At(text[1:]))
	require.Zero(t, At(text))
	require.Zero(t, At(room(Entry)[:SlotSize-1]))
	chosen := Choose(Auto, list)
	require.Equal(t, []string{"late: a reason", "first: ", "no code: "}, chosen.Strings())
	require.EqualValues(t, 5, chosen.Flags())
	require.True(t, chosen.Has("first"))
	require.False(t, chosen.Has("second"))
	require.Equal(t, []Bits{{MSR: 0x48, Bits: 2}}, chosen.Registers())
	require.NoError(t, chosen.Fill(bytes.Clone(text), func(at int, code []byte) error {
		require.Len(t, code, SlotSize)
		copy(text[at:], code)
		return nil
	}))
	require.Equal(t, append(VERW(8), opJMPShort, SlotSize-7), text[2+SlotSize:][:7])
	require.Equal(t, Early, At(text[1:]), "nothing was wanted there")
	want := stub(Early, Entry, Exit)
	for i := range 4 {
		require.Equal(t, want[i*(SlotSize+1)], text[i*(SlotSize+1)], "what is around the slots stays")
	}
	require.Empty(t, Choose(Off, list))
	require.NoError(t, Choose(Off, list).Fill(nil, nil))
}

// TestNoBarrier: who leaves a barrier out is told so.
func TestNoBarrier(t *testing.T) {
	list := []Mitigation{{Name: "a", Why: "b", Needed: true, Possible: true, Barrier: true}, {Name: "c", Needed: true, Possible: true}}
	require.Len(t, Choose(Auto, list), 2)
	require.Equal(t, "c", Choose(NoBarrier, list)[0].Name)
	open, closable := Gap{Name: "open"}, Gap{Name: "closable", ClosedBy: "a"}
	known := []Gap{open, closable}
	require.Equal(t, []Gap{{Name: "a", Threat: "b", Cure: OptionAuto}, open, closable}, Missing(NoBarrier, list, known))
	require.Equal(t, []Gap{open}, Missing(Auto, list, known))
	require.Equal(t, []string{"missing: the processor needs mitigations, and all are turned off: start with mitigations=auto"},
		Describe(nil, Missing(Off, list, known)))
	require.Empty(t, Missing(Off, nil, nil), "nothing is needed")
}

func TestFillFails(t *testing.T) {
	broken := errors.New("broken")
	one := Chosen{{Name: "one", Slot: Entry, Code: VERW(8)}}
	require.ErrorIs(t, one.Fill(stub(Entry), func(int, []byte) error { return broken }), broken)
	require.ErrorContains(t, one.Fill(stub(Exit), nil), "not in the entry stub")
	require.ErrorContains(t, one.Fill(room(Entry)[:SlotSize-1], nil), "not in the entry stub")
	one[0].Code = make([]byte, SlotSize+1)
	require.ErrorContains(t, one.Fill(stub(Entry), nil), "81 bytes of code for 80")
}

func TestPad(t *testing.T) {
	for n, tail := range map[int][]string{
		SlotSize:     nil,
		SlotSize - 3: {"NOP", "NOP", "NOP"},
		SlotSize - 4: {"JMP .+2", "NOP", "NOP"},
	} {
		code, err := Exit.pad(bytes.Repeat([]byte{0xF4}, n))
		require.NoError(t, err)
		require.Len(t, code, SlotSize)
		require.Equal(t, tail, instructions(t, code[n:]))
	}
}

func TestCode(t *testing.T) {
	require.Equal(t, []string{"MOV ECX, 0x10b", "MOV EAX, 0x1", "XOR EDX, EDX", "WRMSR"}, instructions(t, FlushL1D()))
	require.Equal(t, []string{"MOV ECX, 0x49", "MOV EAX, 0x1", "XOR EDX, EDX", "WRMSR"}, instructions(t, IBPB()))
	require.Equal(t, []string{"MOV ECX, 0x48", "MOV EAX, 0x1", "XOR EDX, EDX", "WRMSR"}, instructions(t, SpecCtrl(x86.SpecCtrlIBRS)))
	require.Equal(t, []string{"CALL .+1", "INT 0x3", "LEA RSP, [RSP+Reg(0)+0x8]", "LFENCE"}, instructions(t, OneCall()))
	require.Equal(t, []string{"MOV EAX, 0x40", "DEC EAX", "JNE .-4", "LFENCE"}, instructions(t, ClearHistory()))
	require.Equal(t, []string{"CMP [RBX+0x12345], 0x0", "JNE .+3", "LFENCE"}, instructions(t, WhenZero(0x12345, []byte{0x0F, 0xAE, 0xE8})))
	verw, err := x86asm.Decode(VERW(8), 64)
	require.NoError(t, err)
	require.Equal(t, x86asm.VERW, verw.Op)
	at := verw.Args[0].(x86asm.Mem)
	require.Equal(t, x86asm.RSP, at.Base)
	require.EqualValues(t, 8, at.Disp)
}

// TestDivide: the registers come back in the order in which they went, and what is
// between divides 0 by 1.
func TestDivide(t *testing.T) {
	require.Equal(t, []string{
		"MOV [RSP+Reg(0)-0x8], RAX", "MOV [RSP+Reg(0)-0x10], RDX", "MOV [RSP+Reg(0)-0x18], RCX",
		"XOR EAX, EAX", "XOR EDX, EDX", "LEA ECX, [RAX+0x1]", "DIV ECX",
		"MOV RAX, [RSP+Reg(0)-0x8]", "MOV RDX, [RSP+Reg(0)-0x10]", "MOV RCX, [RSP+Reg(0)-0x18]",
	}, instructions(t, Divide()))
}

// TestStuffRSB checks the jumps of the return stack stuffing.
func TestStuffRSB(t *testing.T) {
	code, targets := StuffRSB(), []int{}
	for i := 0; i < len(code); {
		in, err := x86asm.Decode(code[i:], 64)
		require.NoError(t, err)
		if rel, ok := in.Args[0].(x86asm.Rel); ok {
			targets = append(targets, i+in.Len+int(rel))
		}
		i += in.Len
	}
	require.Equal(t, []int{11, 17, 5}, targets)
}

func TestRefused(t *testing.T) {
	list := []Bits{{MSR: 0x10, Bits: 1}, {MSR: 0xC0011020, Bits: 0x400}}
	require.Empty(t, Refused(0, list))
	require.Equal(t, []string{"missing: the processor does not take bits 0x400 of MSR 0xc0011020"}, Describe(nil, Refused(2, list)))
}
