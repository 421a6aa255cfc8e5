package vmx

import (
	"bytes"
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

// vmxOps are the instructions that x86asm does not know, by their bytes.
var vmxOps = map[string]string{
	"\x0F\x01\xC2": "VMLAUNCH", "\x0F\x01\xC3": "VMRESUME", "\x0F\x78\xC1": "VMREAD", "\x0F\x79\xC1": "VMWRITE",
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
		case len(rest) > 2 && vmxOps[string(rest[:3])] != "":
			out = append(out, vmxOps[string(rest[:3])])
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

// stubs returns the code of enter and of exited.
func stubs() (in, out []byte) {
	start, exit, end := entryText()
	text := unsafe.Slice(*(**byte)(unsafe.Pointer(&start)), end-start)
	return text[:exit-start], text[exit-start:]
}

// landmarks are the instructions whose order matters.
func landmarks(code []string) (order []string) {
	for _, in := range code {
		op, _, _ := strings.Cut(in, " ")
		if slices.Contains([]string{"VMLAUNCH", "VMRESUME", "VMREAD", "VMWRITE", "RET", "CALL", "RDTSC", "STI", "XSAVE64", "XRSTOR64", "RDMSR"}, op) ||
			strings.HasPrefix(op, "SLOT") {
			order = append(order, op)
		}
	}
	return order
}

// TestStubOrder: the budget of an exit is four VMREADs, and two more for a port
// access. All vector registers are saved before Go code runs: XMM by the stub,
// or all by XSAVE.
func TestStubOrder(t *testing.T) {
	in, out := stubs()
	entry, exit := disassemble(t, in), disassemble(t, out)
	require.Equal(t, []string{"RDTSC", "VMWRITE", "VMWRITE", "SLOT3", "SLOT1", "VMLAUNCH", "VMRESUME", "RET", "XRSTOR64"},
		landmarks(entry)[:9])
	require.Equal(t, []string{
		"SLOT2", "RDTSC", "VMREAD", "VMREAD", "VMREAD", "VMREAD", "RET", "XSAVE64", "XRSTOR64", "RDMSR", "VMREAD", "VMREAD",
	}, landmarks(exit)[:12])
	count := func(code []string, prefix string) (n int) {
		for _, s := range code {
			if strings.HasPrefix(s, prefix) {
				n++
			}
		}
		return n
	}
	require.Equal(t, 16, count(entry, "MOVUPS X"), "XMM registers loaded")
	require.Equal(t, 16, count(exit, "MOVUPS [RBX"), "XMM registers saved")
	require.Equal(t, 15, count(exit, "MOV [RDX"), "general registers saved, all but RSP")
}

// TestStubOffsets checks that the stubs load and store each register where the
// Area keeps it.
func TestStubOffsets(t *testing.T) {
	for i, code := range [...][]byte{first(stubs()), second(stubs())} {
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
			want := 1
			if n == x86.RSP {
				want = 0
			}
			require.Equal(t, want, seen[n], "stub %d, general register %d", i, n)
		}
	}
}

func first(a, _ []byte) []byte  { return a }
func second(_, b []byte) []byte { return b }

// TestLeaveVectors runs the real instructions: the image is completed and the
// host is left with an initial state.
func TestLeaveVectors(t *testing.T) {
	runtime.LockOSThread() // another has registers of its own
	defer runtime.UnlockOSThread()
	hostImage = stub.HostImage()
	require.Zero(t, uintptr(unsafe.Pointer(hostImage))%64)
	buf := make([]byte, 2*x86.XSAVESize+64)
	images := buf[-uintptr(unsafe.Pointer(&buf[0]))&63:][:2*x86.XSAVESize]
	for i := range images {
		if at := i % x86.XSAVESize; at >= x86.XSaveXMM0 && at < x86.XSaveXMMEnd {
			images[i] = byte(i)
		}
	}
	guest, host := images[:x86.XSAVESize], images[x86.XSAVESize:]
	const mask = x86.XCR0X87 | x86.XCR0SSE
	want := bytes.Clone(guest[x86.XSaveXMM0:x86.XSaveXMMEnd])
	leaveVectors(&guest[0], mask, mask, mask, hostImage)
	leaveVectors(&host[0], mask, mask, mask, hostImage) // at once: any code may change MXCSR
	for _, image := range [][]byte{guest, host} {
		require.Equal(t, want, image[x86.XSaveXMM0:x86.XSaveXMMEnd], "the exit stub's part is left alone")
		require.NotZero(t, image[x86.XSaveHeader]&x86.XCR0SSE, "but counts as saved")
	}
	require.EqualValues(t, 0x37F, binary.LittleEndian.Uint16(host))
	require.EqualValues(t, x86.MXCSRReset, binary.LittleEndian.Uint32(host[x86.XSaveMXCSR:]))
}

// TestMitigationPatch patches a copy of the stubs and decodes what is in it.
func TestMitigationPatch(t *testing.T) {
	start, _, _ := entryText()
	in, out := stubs()
	for option, want := range map[string]string{
		"off": "",
		"":    "IBPB, IBRS, L1D, IBRS off in guests, code in pages of 4 KiB, RSB",
		"all": "IBPB, IBRS, BHB, VERW, L1D, IBRS off in guests, code in pages of 4 KiB, IBPB at each exit, RSB",
	} {
		text := append(bytes.Clone(in), out...)
		b := &Backend{cpu: processor{vulnerabilities: vulnerabilities{ibpb: true, flushCmd: true, mdClear: true, arch: archMDSNo}}}
		require.NoError(t, b.mitigate(Options{Mitigations: option, PatchText: func(addr uintptr, code []byte) error {
			require.Len(t, code, mitigation.SlotSize)
			copy(text[addr-start:], code)
			return nil
		}}))
		require.Equal(t, want, names(b.mitigations), option)
		require.Equal(t, want != "", b.features&featureIBPB != 0)
		joined := strings.Join(disassemble(t, text), "; ")
		require.Equal(t, option == "off", strings.Contains(joined, "SLOT2"))
		require.Equal(t, option != "off", strings.Contains(joined, "ADD RSP, 0x100; LFENCE"))
		require.Equal(t, option != "off", strings.Count(joined, "WRMSR") > 6, "beyond those for SYSCALL")
		require.Equal(t, option == "all", strings.Contains(joined, "VERW"))
	}
	require.ErrorIs(t, (&Backend{}).mitigate(Options{Mitigations: "some"}), mitigation.ErrOption)
}

func names(c mitigation.Chosen) string {
	var all []string
	for _, m := range c {
		all = append(all, m.Name)
	}
	return strings.Join(all, ", ")
}

func TestTSSBase(t *testing.T) {
	const base = 0xFFFF_8123_4567_89AB
	gdt := [6]uint64{4: 103 | base&0xFF_FFFF<<16 | 0x89<<40 | base>>24&0xFF<<56, 5: base >> 32}
	require.EqualValues(t, uint64(base), tssBase(uint64(uintptr(unsafe.Pointer(&gdt))), 0x20))
}

// TestGuestsRegistersAreCleared: no value of the guest is left in a general register when the host's first branch runs.
func TestGuestsRegistersAreCleared(t *testing.T) {
	code := disassemble(t, second(stubs()))
	code = code[:slices.Index(code, "SLOT2")] // RBX and RDX point to the vCPU by then
	for _, r := range strings.Fields("EAX ECX ESI EDI EBP R8L R9L R10L R11L R12L R13L R14L R15L") {
		require.Contains(t, code, fmt.Sprintf("XOR %s, %[1]s", r))
	}
}
