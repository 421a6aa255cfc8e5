package cases

import (
	"encoding/binary"
	"time"

	qt "ringo/qemu-tests"
	"ringo/x86/asm"
)

// bootSectors do what the boot loaders and kernels of other systems do first.
func bootSectors() []qt.Case {
	boot := func(name, about, machine string, code func(*asm.Asm), script ...string) qt.Case {
		return qt.Case{
			Name: name, About: about, SMP: qt.ForGuests(qt.QEMU, 1), Timeout: 5 * time.Minute, Exit: qt.Killed,
			Config: "vms: [{name: sector, machine: " + machine + ", firmware: bios, memory: 32M, hyper-v: true, disks: [{image: disk}]}]\n",
			Files:  map[string]qt.Source{"disk": {Bytes: func() []byte { return bootDisk(code) }}},
			Script: qt.Expect(script...), Forbid: []string{"SECTOR-FAIL"},
		}
	}
	return []qt.Case{
		boot("sector-trap-flag", "STI; INT n and STI; PUSHF never store the TF of Ringo's single step", "ringo-3", trapFlag, "SECTOR-PASS"),
		boot("sector-probe", "SeaBIOS has the 32-bit SMBIOS entry point, and the MSRs that Windows and the BSDs read exist", "ringo-4", probe, "SECTOR-PASS"),
		boot("sector-wait", "machine-check bank 0 takes writes, and the BIOS's waits by the RTC's periodic interrupt end", "ringo-3", biosWait, "SECTOR-PASS"),
	}
}

// bootDisk runs code in real mode. It passes by reaching its end, and fails by jumping to "fail".
func bootDisk(code func(*asm.Asm)) []byte {
	a := asm.New(asm.Bits16, 0x7C00)
	a.Cli()
	a.Xor(asm.AX, asm.AX)
	a.Mov(asm.DS, asm.AX)
	a.Mov(asm.SS, asm.AX)
	a.Mov(asm.SP, asm.Imm(0x7C00))
	code(a)
	for _, end := range [][2]string{{"pass", "SECTOR-PASS"}, {"fail", "SECTOR-FAIL"}} {
		a.Label(end[0])
		a.Cli()
		a.Mov(asm.DX, asm.Imm(0x3F8))
		for _, c := range end[1] + "\r\n" {
			a.Mov(asm.AL, asm.Imm(c))
			a.Out(asm.DX, asm.AL)
		}
		a.Hlt()
	}
	a.Pad(510, 0)
	a.Data16(0xAA55)
	sector, err := a.Bytes()
	if err != nil {
		panic(err)
	}
	return append(sector, make([]byte, 1<<20-len(sector))...)
}

func setVector(a *asm.Asm, vector int64, label string) {
	a.Mov(asm.EAX, asm.Addr{Label: label})
	a.Mov(asm.Abs(4*vector), asm.EAX)
}

// trapFlag calls the BIOS as OpenBSD's boot loader does, while the timer interrupts.
func trapFlag(a *asm.Asm) {
	const pitControl, pitCounter, picCommand, eoi, trap, hz, seconds = 0x43, 0x40, 0x20, 0x20, 8, 1_000, 20
	const divisor = 1_193_182 / hz // at 5 kHz the ticks alone can saturate an emulated CPU
	setVector(a, 0x60, "return")
	setVector(a, 8, "tick")
	setVector(a, 1, "fail")
	for _, w := range [][2]int64{{pitControl, 0x34}, {pitCounter, divisor & 0xFF}, {pitCounter, divisor >> 8}} {
		a.Mov(asm.AL, asm.Imm(w[1]))
		a.Out(asm.Imm(w[0]), asm.AL)
	}
	a.Mov(asm.ECX, asm.Imm(hz*seconds))
	a.Label("round")
	a.Sti()
	a.Int(0x60)
	a.Cli()
	a.Sti()
	a.Pushf()
	a.Cli()
	a.Pop(asm.AX)
	a.Bt(asm.AX, asm.Imm(trap))
	a.Jcc(asm.B, "fail")
	a.Cmp(asm.ECX, asm.Imm(0))
	a.Jcc(asm.G, "round")
	a.Jmp("pass")
	a.Label("tick")
	a.Dec(asm.ECX)
	a.Mov(asm.AL, asm.Imm(eoi))
	a.Out(asm.Imm(picCommand), asm.AL)
	a.Label("return")
	a.Iret(16)
}

// biosWait initializes machine-check bank 0 as 9front does, and then counts
// down as 9front's boot loader does.
func biosWait(a *asm.Asm) {
	const generalProtection, mc0Control, mc0Status, wait, microseconds, rounds = 13, 0x400, 0x401, 0x8600, 50_000, 100
	setVector(a, generalProtection, "fail")
	a.Xor(asm.EAX, asm.EAX)
	a.Xor(asm.EDX, asm.EDX)
	for _, msr := range []int64{mc0Control, mc0Status} {
		a.Mov(asm.ECX, asm.Imm(msr))
		a.Wrmsr()
	}
	a.Mov(asm.SI, asm.Imm(rounds))
	a.Label("round")
	a.Sti()
	a.Mov(asm.AX, asm.Imm(wait))
	a.Xor(asm.CX, asm.CX)
	a.Mov(asm.DX, asm.Imm(microseconds))
	a.Int(0x15)
	a.Jcc(asm.B, "fail")
	a.Dec(asm.SI)
	a.Jcc(asm.NE, "round")
}

func probe(a *asm.Asm) {
	const generalProtection = 13
	setVector(a, generalProtection, "fail")
	for _, msr := range []int64{
		0xC001_0015, 0xC001_0061, 0xC001_0062, 0xC001_0063, 0xC001_0064, 0xC001_102C, 0xC001_0058, 0xC001_001B,
		0x1D9, 0x1DB, 0x1DC, 0x1DD, 0x1DE, 0x1C9, 0x680, 0x6C0, 0x606, 0x611, 0x619, 0x639, 0x641, 0x2C, 0xC1, 0x186,
		0x4000_0002, 0x4000_0072,
	} {
		a.Mov(asm.ECX, asm.Imm(msr))
		a.Rdmsr()
	}
	a.Mov(asm.BX, asm.Imm(0xEFFF))
	a.Label("paragraph")
	a.Inc(asm.BX)
	a.Jcc(asm.E, "fail")
	a.Mov(asm.DS, asm.BX)
	a.Mov(asm.EAX, asm.Abs(0))
	a.Cmp(asm.EAX, asm.Imm(binary.LittleEndian.Uint32([]byte("_SM_"))))
	a.Jcc(asm.NE, "paragraph")
}
