package asm_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/arch/x86/x86asm"

	. "ringo/x86/asm"
)

// form is one instruction: how it is made, and how x86asm reads it in Intel
// syntax. A want that starts with "=" is the encoding itself, for instructions
// that x86asm does not know.
type form struct {
	mode Mode
	make func(a *Asm)
	want string
}

func run(t *testing.T, forms []form) {
	t.Helper()
	for _, f := range forms {
		a := New(f.mode, 0)
		f.make(a)
		code, err := a.Bytes()
		require.NoError(t, err, f.want)
		require.Equal(t, []Instruction{{Offset: 0, Size: len(code), Mode: f.mode}}, a.Listing(), f.want)
		if want, ok := strings.CutPrefix(f.want, "="); ok {
			assert.Equal(t, want, hex.EncodeToString(code))
			continue
		}
		inst, err := x86asm.Decode(code, int(f.mode))
		require.NoError(t, err, "%s: % x", f.want, code)
		assert.Equal(t, f.want, x86asm.IntelSyntax(inst, 0, nil), "% x", code)
		require.Equal(t, len(code), inst.Len, "%s: % x", f.want, code)
	}
}

func TestMov(t *testing.T) {
	run(t, []form{
		{Bits64, func(a *Asm) { a.Mov(RAX, RBX) }, "mov rax, rbx"},
		{Bits64, func(a *Asm) { a.Mov(R9, R15) }, "mov r9, r15"},
		{Bits64, func(a *Asm) { a.Mov(R8D, EDI) }, "mov r8d, edi"},
		{Bits64, func(a *Asm) { a.Mov(SIL, DIL) }, "mov sil, dil"},
		{Bits64, func(a *Asm) { a.Mov(AH, BL) }, "mov ah, bl"},
		{Bits64, func(a *Asm) { a.Mov(RAX, Imm(-1)) }, "mov rax, -0x1"},
		{Bits64, func(a *Asm) { a.Mov(R10, Imm(0x123456789abcdef0)) }, "mov r10, 0x123456789abcdef0"},
		{Bits64, func(a *Asm) { a.Mov(ECX, Imm(0xc0000080)) }, "mov ecx, -0x3fffff80"},
		{Bits64, func(a *Asm) { a.Mov(R11B, Imm(5)) }, "mov r11b, 0x5"},
		{Bits16, func(a *Asm) { a.Mov(AX, Imm(0xe801)) }, "mov ax, -0x17ff"},
		{Bits16, func(a *Asm) { a.Mov(EDX, Imm(0x534d4150)) }, "mov edx, 0x534d4150"},
		{Bits64, func(a *Asm) { a.Mov(Ptr(RDI, 8), RSI) }, "mov qword ptr [rdi+0x8], rsi"},
		{Bits64, func(a *Asm) { a.Mov(RAX, Ptr(RSP, 0)) }, "mov rax, qword ptr [rsp]"},
		{Bits64, func(a *Asm) { a.Mov(RAX, Ptr(R13, 0)) }, "mov rax, qword ptr [r13]"},
		{Bits64, func(a *Asm) { a.Mov(EAX, Ptr(RBX, 0x1000).Plus(RCX, 8)) }, "mov eax, dword ptr [rbx+8*rcx+0x1000]"},
		{Bits64, func(a *Asm) { a.Mov(EAX, Mem{Index: R9, Scale: 4, Disp: 16}) }, "mov eax, dword ptr [4*r9+0x10]"},
		{Bits64, func(a *Asm) { a.Mov(EAX, Abs(0x1234)) }, "mov eax, dword ptr [0x1234]"},
		{Bits64, func(a *Asm) { a.Mov(EAX, Ptr(EBP, 4)) }, "mov eax, dword ptr [ebp+0x4]"},
		{Bits64, func(a *Asm) { a.Mov(Ptr(RAX, 0).Word(), Imm(7)) }, "mov word ptr [rax], 0x7"},
		{Bits32, func(a *Asm) { a.Mov(Ptr(EAX, 0).Dword(), Imm(0xdeadbeef)) }, "mov dword ptr [eax], 0xdeadbeef"},
		{Bits32, func(a *Asm) { a.Mov(Abs(0xfee000b0), ECX) }, "=890db000e0fe"},
		{Bits16, func(a *Asm) { a.Mov(AL, Ptr(BX, 2).Plus(SI, 1)) }, "mov al, byte ptr [bx+si*1+0x2]"},
		{Bits16, func(a *Asm) { a.Mov(AL, Ptr(BP, 0)) }, "mov al, byte ptr [bp]"},
		{Bits16, func(a *Asm) { a.Mov(Abs(0x7c00), AX) }, "mov word ptr [0x7c00], ax"},
		{Bits16, func(a *Asm) { a.Mov(Ptr(ESI, 4), EAX) }, "mov dword ptr [esi+0x4], eax"},
		{Bits16, func(a *Asm) { a.Mov(AX, Ptr(DI, 0).In(ES)) }, "mov ax, word ptr es:[di]"},
		{Bits64, func(a *Asm) { a.Mov(RAX, Ptr(RIP, 0x10)) }, "mov rax, qword ptr [rip+0x10]"},
		{Bits64, func(a *Asm) { a.Mov(DS, AX) }, "mov ds, ax"},
		{Bits64, func(a *Asm) { a.StoreMoffs(0xfee000b0, EAX) }, "mov dword ptr [0xfee000b0], eax"},
		{Bits64, func(a *Asm) { a.LoadMoffs(RAX, 0x1234567890) }, "mov rax, qword ptr [0x1234567890]"},
		{Bits16, func(a *Asm) { a.LoadMoffs(AL, 0x7c00) }, "mov al, byte ptr [0x7c00]"},
		{Bits16, func(a *Asm) { a.Mov(AX, CS) }, "mov ax, cs"},
		{Bits32, func(a *Asm) { a.Mov(CR0, EAX) }, "mov cr0, eax"},
		{Bits64, func(a *Asm) { a.Mov(RAX, CR3) }, "mov rax, cr3"},
		{Bits64, func(a *Asm) { a.Mov(CR8, RDX) }, "mov cr8, rdx"},
		{Bits64, func(a *Asm) { a.Mov(DR7, RAX) }, "mov dr7, rax"},
		{Bits64, func(a *Asm) { a.Mov(RAX, DR6) }, "mov rax, dr6"},
		{Bits64, func(a *Asm) { a.Movzx(EAX, BL) }, "movzx eax, bl"},
		{Bits64, func(a *Asm) { a.Movzx(RAX, Ptr(RDI, 0).Word()) }, "movzx rax, word ptr [rdi]"},
		{Bits64, func(a *Asm) { a.Movsx(RAX, R8B) }, "movsx rax, r8b"},
		{Bits16, func(a *Asm) { a.Movzx(EBX, AX) }, "movzx ebx, ax"},
		{Bits64, func(a *Asm) { a.Lea(RSI, Ptr(RBX, -8)) }, "lea rsi, ptr [rbx-0x8]"},
		{Bits64, func(a *Asm) { a.Xchg(Ptr(RDI, 0), EAX) }, "xchg dword ptr [rdi], eax"},
		{Bits64, func(a *Asm) {
			a.Lock()
			a.Xadd(Ptr(RDI, 0), RAX)
		}, "lock xadd qword ptr [rdi], rax"},
	})
}

func TestALU(t *testing.T) {
	run(t, []form{
		{Bits64, func(a *Asm) { a.Add(RAX, Imm(8)) }, "add rax, 0x8"},
		{Bits64, func(a *Asm) { a.Add(EAX, Imm(0x1000)) }, "add eax, 0x1000"},
		{Bits64, func(a *Asm) { a.Or(Ptr(RDI, 0).Byte(), Imm(0x80)) }, "or byte ptr [rdi], 0x80"},
		{Bits64, func(a *Asm) { a.Adc(EDX, ECX) }, "adc edx, ecx"},
		{Bits64, func(a *Asm) { a.Sbb(EDX, ECX) }, "sbb edx, ecx"},
		{Bits64, func(a *Asm) { a.Imul(EAX, ECX) }, "imul eax, ecx"},
		{Bits64, func(a *Asm) { a.Cmov(B, R8D, ECX) }, "cmovb r8d, ecx"},
		{Bits64, func(a *Asm) { a.Sar(EAX, CL) }, "sar eax, cl"},
		{Bits64, func(a *Asm) { a.And(R8, Imm(-4096)) }, "and r8, -0x1000"},
		{Bits16, func(a *Asm) { a.Sub(SP, Imm(0x100)) }, "sub sp, 0x100"},
		{Bits16, func(a *Asm) { a.Xor(EAX, EAX) }, "xor eax, eax"},
		{Bits64, func(a *Asm) { a.Cmp(Ptr(R12, 0), AX) }, "cmp word ptr [r12], ax"},
		{Bits64, func(a *Asm) { a.Test(AL, Imm(1)) }, "test al, 0x1"},
		{Bits64, func(a *Asm) { a.Test(RAX, RAX) }, "test rax, rax"},
		{Bits64, func(a *Asm) { a.Not(RAX) }, "not rax"},
		{Bits64, func(a *Asm) { a.Neg(ECX) }, "neg ecx"},
		{Bits64, func(a *Asm) { a.Mul(RBX) }, "mul rbx"},
		{Bits64, func(a *Asm) { a.Div(RBX) }, "div rbx"},
		{Bits64, func(a *Asm) { a.Inc(Ptr(RAX, 0).Qword()) }, "inc qword ptr [rax]"},
		{Bits16, func(a *Asm) { a.Dec(CX) }, "dec cx"},
		{Bits64, func(a *Asm) { a.Shl(RDX, Imm(32)) }, "shl rdx, 0x20"},
		{Bits64, func(a *Asm) { a.Shr(EAX, CL) }, "shr eax, cl"},
		{Bits64, func(a *Asm) { a.Rol(RAX, Imm(7)) }, "rol rax, 0x7"},
		{Bits64, func(a *Asm) { a.Bt(EDX, Imm(29)) }, "bt edx, 0x1d"},
		{Bits64, func(a *Asm) { a.Bts(Ptr(RDI, 0), RAX) }, "bts qword ptr [rdi], rax"},
		{Bits64, func(a *Asm) { a.Btr(EAX, Imm(31)) }, "btr eax, 0x1f"},
	})
}

func TestStack(t *testing.T) {
	run(t, []form{
		{Bits64, func(a *Asm) { a.Push(R12) }, "push r12"},
		{Bits64, func(a *Asm) { a.Pop(RBP) }, "pop rbp"},
		{Bits32, func(a *Asm) { a.Push(EAX) }, "push eax"},
		{Bits16, func(a *Asm) { a.Push(EAX) }, "push eax"},
		{Bits16, func(a *Asm) { a.Push(DS) }, "push ds"},
		{Bits16, func(a *Asm) { a.Pop(ES) }, "pop es"},
		{Bits64, func(a *Asm) { a.Push(FS) }, "push fs"},
		{Bits64, func(a *Asm) { a.Pop(GS) }, "pop gs"},
		{Bits64, func(a *Asm) { a.Push(GS) }, "push gs"},
		{Bits64, func(a *Asm) { a.Pop(FS) }, "pop fs"},
		{Bits64, func(a *Asm) { a.Push(Imm(8)) }, "push 0x8"},
		{Bits64, func(a *Asm) { a.Push(Imm(0x1000)) }, "push 0x1000"},
		{Bits16, func(a *Asm) { a.Push(Imm(0x1000)) }, "push 0x1000"},
		{Bits16, func(a *Asm) { a.PushImm32(Imm(0x10)) }, "push 0x10"},
		{Bits64, func(a *Asm) { a.Push(Ptr(RAX, 8).Qword()) }, "push qword ptr [rax+0x8]"},
		{Bits64, func(a *Asm) { a.Pop(Ptr(RAX, 8).Qword()) }, "pop qword ptr [rax+0x8]"},
		{Bits64, func(a *Asm) { a.Pushf() }, "pushfq"},
		{Bits64, func(a *Asm) { a.Popf() }, "popfq"},
	})
}

func TestJump(t *testing.T) {
	run(t, []form{
		{Bits64, func(a *Asm) {
			a.Label("x")
			a.Jmp("x")
		}, "jmp .-0x5"},
		{Bits16, func(a *Asm) {
			a.Label("x")
			a.Jmp("x")
		}, "jmp .-0x3"},
		{Bits64, func(a *Asm) {
			a.Label("x")
			a.JmpShort("x")
		}, "jmp .-0x2"},
		{Bits64, func(a *Asm) {
			a.Label("x")
			a.Jcc(NE, "x")
		}, "jnz .-0x6"},
		{Bits64, func(a *Asm) {
			a.Label("x")
			a.JccShort(B, "x")
		}, "jb .-0x2"},
		{Bits32, func(a *Asm) {
			a.Label("x")
			a.Loop("x")
		}, "loop .-0x2"},
		{Bits64, func(a *Asm) { a.Setcc(G, Ptr(RAX, 0)) }, "setnle byte ptr [rax]"},
		{Bits32, func(a *Asm) {
			a.Label("x")
			a.Call("x")
		}, "call .-0x5"},
		{Bits64, func(a *Asm) { a.Ret() }, "ret"},
		{Bits64, func(a *Asm) { a.JmpTo(RAX) }, "jmp rax"},
		{Bits64, func(a *Asm) { a.JmpTo(R9) }, "jmp r9"},
		{Bits64, func(a *Asm) { a.CallTo(Ptr(RBX, 0x10).Qword()) }, "call qword ptr [rbx+0x10]"},
		{Bits16, func(a *Asm) { a.JmpTo(BX) }, "jmp bx"},
		{Bits64, func(a *Asm) { a.JmpFarTo(Ptr(RAX, 0).Dword()) }, "jmp far ptr [rax]"},
		{Bits16, func(a *Asm) { a.RetFar(16) }, "ret far"},
		{Bits64, func(a *Asm) { a.Int(0x15) }, "int 0x15"},
		{Bits64, func(a *Asm) { a.Int3() }, "int3"},
		{Bits64, func(a *Asm) { a.Iret(64) }, "iretq"},
		{Bits32, func(a *Asm) { a.Iret(32) }, "iretd"},
		{Bits16, func(a *Asm) { a.Iret(16) }, "iret"},
		{Bits16, func(a *Asm) {
			a.Label("x")
			a.JmpFar(0xf000, "x", 16)
		}, "jmp far 0x0, 0xf000"},
		{Bits16, func(a *Asm) {
			a.Label("x")
			a.JmpFar(8, "x", 32)
		}, "=66ea000000000800"},
		{Bits64, func(a *Asm) { a.RetFar(64) }, "=48cb"},
	})
}

func TestSystem(t *testing.T) {
	run(t, []form{
		{Bits64, func(a *Asm) { a.In(AL, DX) }, "in al, dx"},
		{Bits64, func(a *Asm) { a.In(EAX, Imm(0x61)) }, "in eax, 0x61"},
		{Bits16, func(a *Asm) { a.Out(Imm(0x92), AL) }, "out 0x92, al"},
		{Bits64, func(a *Asm) { a.Out(DX, AX) }, "out dx, ax"},
		{Bits64, func(a *Asm) { a.Lgdt(Ptr(RAX, 0)) }, "lgdt ptr [rax]"},
		{Bits64, func(a *Asm) { a.Lidt(Ptr(RAX, 0)) }, "lidt ptr [rax]"},
		{Bits16, func(a *Asm) { a.Lgdt(Abs(0x100)) }, "=660f01160001"},
		{Bits64, func(a *Asm) { a.Ltr(AX) }, "ltr ax"},
		{Bits64, func(a *Asm) { a.Invlpg(Ptr(RDI, 0)) }, "invlpg byte ptr [rdi]"},
		{Bits64, func(a *Asm) { a.Nop() }, "nop"},
		{Bits64, func(a *Asm) { a.Pause() }, "pause"},
		{Bits64, func(a *Asm) { a.Hlt() }, "hlt"},
		{Bits64, func(a *Asm) { a.Cli() }, "cli"},
		{Bits64, func(a *Asm) { a.Sti() }, "sti"},
		{Bits64, func(a *Asm) { a.Cld() }, "cld"},
		{Bits64, func(a *Asm) { a.Std() }, "std"},
		{Bits64, func(a *Asm) { a.Ud2() }, "ud2"},
		{Bits64, func(a *Asm) { a.Cpuid() }, "cpuid"},
		{Bits64, func(a *Asm) { a.Rdtsc() }, "rdtsc"},
		{Bits64, func(a *Asm) { a.Rdtscp() }, "rdtscp"},
		{Bits64, func(a *Asm) { a.Rdpmc() }, "rdpmc"},
		{Bits64, func(a *Asm) { a.Rdmsr() }, "rdmsr"},
		{Bits64, func(a *Asm) { a.Wrmsr() }, "wrmsr"},
		{Bits64, func(a *Asm) { a.Xsetbv() }, "xsetbv"},
		{Bits64, func(a *Asm) { a.Wbinvd() }, "wbinvd"},
		{Bits64, func(a *Asm) { a.Syscall() }, "syscall"},
		{Bits64, func(a *Asm) { a.Sysret() }, "sysret"},
		{Bits64, func(a *Asm) { a.Sysenter() }, "sysenter"},
		{Bits64, func(a *Asm) { a.Sysexit() }, "sysexit"},
		{Bits64, func(a *Asm) { a.Fninit() }, "fninit"},
		{Bits64, func(a *Asm) { a.Vmcall() }, "=0f01c1"},
		{Bits64, func(a *Asm) { a.Vmmcall() }, "=0f01d9"},
	})
}

func TestString(t *testing.T) {
	run(t, []form{
		{Bits64, func(a *Asm) {
			a.Rep()
			a.Movs(64)
		}, "rep movsq qword ptr [rdi], qword ptr [rsi]"},
		{Bits32, func(a *Asm) {
			a.Rep()
			a.Stos(32)
		}, "rep stosd dword ptr [edi]"},
		{Bits16, func(a *Asm) {
			a.Rep()
			a.Movs(32)
		}, "rep movsd dword ptr [di], dword ptr [si]"},
		{Bits64, func(a *Asm) { a.Lods(8) }, "lodsb byte ptr [rsi]"},
		{Bits64, func(a *Asm) {
			a.Rep()
			a.Cmps(16)
		}, "rep cmpsw word ptr [rsi], word ptr [rdi]"},
		{Bits64, func(a *Asm) {
			a.Rep()
			a.Ins(8)
		}, "rep insb"},
		{Bits64, func(a *Asm) {
			a.Rep()
			a.Outs(8)
		}, "rep outsb"},
	})
}

func TestVector(t *testing.T) {
	run(t, []form{
		{Bits64, func(a *Asm) { a.Movups(XMM0, Ptr(RSI, 0)) }, "movups xmm0, xmmword ptr [rsi]"},
		{Bits64, func(a *Asm) { a.Movups(Ptr(R8, 16), XMM(15)) }, "movups xmmword ptr [r8+0x10], xmm15"},
		// Encodings worked out by hand from the VEX format.
		{Bits64, func(a *Asm) { a.Vmovups(YMM0, Ptr(RSI, 0)) }, "=c4e17c1006"},
		{Bits64, func(a *Asm) { a.Vmovups(Ptr(R9, 0x20), YMM(12)) }, "=c4417c116120"},
		{Bits64, func(a *Asm) { a.Vmovups(YMM(1), YMM(10)) }, "=c4c17c10ca"},
	})
}
