package svm

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/arch/x86/x86asm"

	"ringo/vcpu/mitigation"
	"ringo/vcpu/stub"
	"ringo/x86"
)

// svmOps are the instructions that x86asm does not know, by their third byte.
var svmOps = map[byte]string{
	0xD8: "VMRUN", 0xD9: "VMMCALL", 0xDA: "VMLOAD", 0xDB: "VMSAVE", 0xDC: "STGI", 0xDD: "CLGI", 0xDF: "INVLPGA",
}

// disassemble returns the instructions of code; a slot is one of them.
func disassemble(t *testing.T, code []byte) []string {
	t.Helper()
	var out []string
	for i := 0; i < len(code); {
		rest := code[i:]
		switch {
		case mitigation.At(rest) != 0:
			out = append(out, fmt.Sprint("SLOT", mitigation.At(rest)))
			i += mitigation.SlotSize
			continue
		case len(rest) > 2 && rest[0] == 0x0F && rest[1] == 0x01 && svmOps[rest[2]] != "":
			out = append(out, svmOps[rest[2]])
			i += 3
			continue
		}
		in, err := x86asm.Decode(rest, 64)
		require.NoError(t, err, "offset %d: % x", i, rest[:min(15, len(rest))])
		out = append(out, in.String())
		i += in.Len
	}
	return out
}

func enterCode() []byte {
	start, end := entryText()
	return unsafe.Slice(*(**byte)(unsafe.Pointer(&start)), end-start)
}

// TestEntryOrder checks the order that nucleus traps 11 and 14 ask for.
func TestEntryOrder(t *testing.T) {
	code := disassemble(t, enterCode())
	var order []string
	lastLoad := -1
	firstSave := -1
	xmmIn := 0
	xmmOut := 0
	gprOut := 0
	vmrun := -1
	for i, in := range code {
		op, _, _ := strings.Cut(in, " ")
		switch {
		case op == "VMRUN":
			vmrun = i
			fallthrough
		case svmOpName(op) || op == "STI" || op == "CLI" || strings.HasPrefix(op, "SLOT") || op == "RET":
			order = append(order, op)
		case op == "MOVUPS" && strings.HasPrefix(in, "MOVUPS X"):
			xmmIn++
			lastLoad = i
		case op == "MOVUPS":
			xmmOut++
			if firstSave < 0 {
				firstSave = i
			}
		case vmrun >= 0 && op == "MOV" && strings.HasPrefix(in, "MOV [RDX"):
			gprOut++
		case op == "CALL":
			require.Fail(t, "a call inside the stub", in)
		}
		require.False(t, strings.HasPrefix(op, "V") && !svmOpName(op), "VEX instruction %s", in)
	}
	require.Equal(t, []string{
		"CLGI", "STI", "VMLOAD", "SLOT1", "VMRUN", "VMSAVE", "VMLOAD", "SLOT2", "CLI", "STGI", "RET",
	}, order[:11])
	require.Equal(t, 16, xmmIn)
	require.Equal(t, 16, xmmOut)
	require.Equal(t, 14, gprOut, "RAX and RSP are in the VMCB")
	require.Less(t, lastLoad, vmrun)
	require.Greater(t, firstSave, vmrun)
}

func svmOpName(op string) bool {
	for _, n := range svmOps {
		if n == op {
			return true
		}
	}
	return false
}

// TestEntryOffsets checks that the stub loads and stores each register where
// the Area keeps it.
func TestEntryOffsets(t *testing.T) {
	code := enterCode()
	seen := map[int32]int{}
	for i := 0; i+7 <= len(code); i++ {
		// MOV r64, [RDX+disp32] or back: REX.W, 8B or 89, ModRM with rm 2.
		if code[i]&0xF8 != 0x48 || code[i+1] != 0x8B && code[i+1] != 0x89 || code[i+2]&0xC7 != 0x82 {
			continue
		}
		reg := int32(code[i+2]>>3&7 | code[i]&4<<1)
		disp := int32(binary.LittleEndian.Uint32(code[i+3:]))
		if n := (disp - int32(offsetGPR)) / 8; disp >= int32(offsetGPR) && n < x86.NumGPR {
			if n != x86.RDX { // goes through another register on the way out
				require.Equal(t, n, reg)
			}
			seen[n]++
		}
	}
	for n := int32(0); n < x86.NumGPR; n++ {
		want := 2
		if n == x86.RAX || n == x86.RSP {
			want = 0
		}
		require.Equal(t, want, seen[n], "general register %d", n)
	}
}

// TestXSAVERoundTrip runs the real instructions: state put into the registers
// comes out again, and the host is left with an initial state.
func TestXSAVERoundTrip(t *testing.T) {
	runtime.LockOSThread() // another has registers of its own
	defer runtime.UnlockOSThread()
	hostImage = stub.HostImage()
	require.Zero(t, uintptr(unsafe.Pointer(hostImage))%64)
	buf := make([]byte, 2*x86.XSAVESize+64)
	image := buf[-uintptr(unsafe.Pointer(&buf[0]))&63:][:x86.XSAVESize]
	image[0], image[1] = 0x7F, 0x02
	binary.LittleEndian.PutUint32(image[x86.XSaveMXCSR:], 0x1FA0)
	for i := x86.XSaveXMM0; i < x86.XSaveXMMEnd; i++ {
		image[i] = byte(i)
	}
	const mask = x86.XCR0X87 | x86.XCR0SSE
	image[x86.XSaveHeader] = mask
	want := string(image[x86.XSaveXMM0:x86.XSaveXMMEnd])
	forgetFPUPointers()
	xrstor(&image[0], mask)
	xsave(&image[0], mask)
	require.Equal(t, want, string(image[x86.XSaveXMM0:x86.XSaveXMMEnd]))
	require.EqualValues(t, 0x1FA0, binary.LittleEndian.Uint32(image[x86.XSaveMXCSR:]))
	require.EqualValues(t, 0x27F, binary.LittleEndian.Uint16(image[:]))
	require.NotZero(t, image[x86.XSaveHeader]&x86.XCR0X87)
	xrstor(hostImage, mask)

	fxrstor(&image[0])
	clear(image[:x86.XSaveXMM0])
	fxsave(&image[0])
	require.EqualValues(t, 0x27F, binary.LittleEndian.Uint16(image[:]))
	require.Equal(t, want, string(image[x86.XSaveXMM0:x86.XSaveXMMEnd]))
	xrstor(hostImage, mask)
}

// TestMitigationPatch patches a copy of the stub and decodes what is in it.
func TestMitigationPatch(t *testing.T) {
	start, _ := entryText()
	for option, want := range map[string]string{
		"off": "",
		"":    "IBPB, DIV, DENORM_FIX, IBPB at each exit, RSB",
		"all": "IBPB, DIV, VERW, L1D, DENORM_FIX, IBPB at each exit, RSB",
	} {
		text := append([]byte(nil), enterCode()...)
		b, err := newBackend(epyc(0))
		require.NoError(t, err)
		b.cpu.flushCmd = true
		require.NoError(t, b.mitigate(Options{Mitigations: option, PatchText: func(addr uintptr, code []byte) error {
			require.Len(t, code, mitigation.SlotSize)
			copy(text[addr-start:], code)
			return nil
		}}))
		require.Equal(t, want, names(b.mitigations), option)
		require.Equal(t, want != "", b.features&featureIBPB != 0)
		joined := strings.Join(disassemble(t, text), "; ")
		if option == "off" {
			require.Contains(t, joined, "SLOT1")
			continue
		}
		require.Contains(t, joined, "ADD RSP, 0x100; LFENCE")
		require.Contains(t, joined, "WRMSR")
		require.Equal(t, option == "all", strings.Contains(joined, "VERW"))
	}
	b := &Backend{}
	require.ErrorIs(t, b.mitigate(Options{Mitigations: "some"}), mitigation.ErrOption)
}

func names(c mitigation.Chosen) string {
	var all []string
	for _, m := range c {
		all = append(all, m.Name)
	}
	return strings.Join(all, ", ")
}

// TestGuestsRegistersAreCleared: no value of the guest is left in a general register when the host's first branch runs.
func TestGuestsRegistersAreCleared(t *testing.T) {
	code := disassemble(t, enterCode())
	code = code[slices.Index(code, "VMRUN"):slices.Index(code, "SLOT2")] // RAX and RDX have the host's values by then
	for _, r := range strings.Fields("EBX ECX ESI EDI EBP R8L R9L R10L R11L R12L R13L R14L R15L") {
		require.Contains(t, code, fmt.Sprintf("XOR %s, %[1]s", r))
	}
}
