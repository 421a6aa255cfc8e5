package mitigation

import "ringo/x86"

// FlushL1D flushes the first-level data cache. It changes RAX, RCX and RDX.
func FlushL1D() []byte { return wrmsr(x86.MSRFlushCmd, x86.FlushCmdL1D) }

// IBPB is an indirect branch prediction barrier. It changes RAX, RCX and RDX.
func IBPB() []byte { return wrmsr(x86.MSRPredCmd, x86.PredCmdIBPB) }

// SpecCtrl writes SPEC_CTRL: older processors want IBRS anew behind each guest. It
// changes RAX, RCX and RDX.
func SpecCtrl(v uint32) []byte { return wrmsr(x86.MSRSpecCtrl, v) }

// wrmsr is WRMSR of a 32-bit value: MOV ECX; MOV EAX; XOR EDX, EDX; WRMSR.
func wrmsr(msr, v uint32) []byte {
	return []byte{
		0xB9, byte(msr), byte(msr >> 8), byte(msr >> 16), byte(msr >> 24),
		0xB8, byte(v), byte(v >> 8), byte(v >> 16), byte(v >> 24),
		0x31, 0xD2, 0x0F, 0x30,
	}
}

// WhenZero runs code, of less than 128 bytes, only if the byte at RBX+offset is 0.
func WhenZero(offset uint32, code []byte) []byte {
	test := []byte{
		0x80, 0xBB, byte(offset), byte(offset >> 8), byte(offset >> 16), byte(offset >> 24), 0, // CMP BYTE [RBX+offset], 0
		0x75, byte(len(code)), // JNE
	}
	return append(test, code...)
}

// VERW is VERW of the selector that the stub keeps at an offset from RSP. It
// clears processor buffers where CPUID reports MD_CLEAR.
func VERW(offset int8) []byte { return []byte{0x0F, 0x00, 0x6C, 0x24, byte(offset)} }

// Divide divides 0 by 1, so that the divider keeps nothing of earlier divisions. It
// changes no register; what it saves is below the stack, where nothing may write
// meanwhile.
func Divide() []byte {
	return []byte{
		0x48, 0x89, 0x44, 0x24, 0xF8, // MOV [RSP-8], RAX
		0x48, 0x89, 0x54, 0x24, 0xF0, // MOV [RSP-16], RDX
		0x48, 0x89, 0x4C, 0x24, 0xE8, // MOV [RSP-24], RCX
		0x31, 0xC0, 0x31, 0xD2, // XOR EAX, EAX; XOR EDX, EDX
		0x8D, 0x48, 1, // LEA ECX, [RAX+1]
		0xF7, 0xF1, // DIV ECX
		0x48, 0x8B, 0x44, 0x24, 0xF8, // MOV RAX, [RSP-8]
		0x48, 0x8B, 0x54, 0x24, 0xF0, // MOV RDX, [RSP-16]
		0x48, 0x8B, 0x4C, 0x24, 0xE8, // MOV RCX, [RSP-24]
	}
}

// StuffRSB makes 32 calls, whose return addresses lead to INT3, and drops their
// 256 bytes of stack: they replace what the guest left in the return stack
// buffer. It changes RAX.
func StuffRSB() []byte {
	return []byte{
		0xB8, 16, 0, 0, 0, // MOV EAX, 16
		0xE8, 1, 0, 0, 0, // CALL +1
		0xCC,             // INT3
		0xE8, 1, 0, 0, 0, // CALL +1
		0xCC,       // INT3
		0xFF, 0xC8, // DEC EAX
		0x75, 0xF0, // JNZ to the first CALL
		0x48, 0x81, 0xC4, 0, 1, 0, 0, // ADD RSP, 256
		0x0F, 0xAE, 0xE8, // LFENCE
	}
}

// OneCall retires a CALL, after which the processor no longer takes a return
// address of the guest's for the next RET. It changes no register.
func OneCall() []byte {
	return []byte{
		0xE8, 1, 0, 0, 0, // CALL +1
		0xCC,                      // INT3
		0x48, 0x8D, 0x64, 0x24, 8, // LEA RSP, [RSP+8]
		0x0F, 0xAE, 0xE8, // LFENCE
	}
}

// ClearHistory takes more branches than the branch history of processors holds
// that have no control for it. It changes RAX.
func ClearHistory() []byte {
	return []byte{
		0xB8, 64, 0, 0, 0, // MOV EAX, 64
		0xFF, 0xC8, // DEC EAX
		0x75, 0xFC, // JNZ to DEC
		0x0F, 0xAE, 0xE8, // LFENCE
	}
}
