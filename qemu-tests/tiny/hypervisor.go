package tiny

import (
	. "ringo/x86/asm"
)

// The memory layout of Hypervisor, which needs 16 MiB.
const (
	hostPage     = 0x380000 // the host save area, or the VMXON region
	controlPage  = 0x381000 // the VMCB or VMCS
	innerTables  = 0x382000 // one table of each level, then further tables of the last level
	innerTouched = 0x400000 // from here pages are mapped one by one
	innerPages   = 2048
	cr4MCE       = 1 << 6
)

// BenchEnd is the last line of Hypervisor and BenchCPUID.
const BenchEnd = "end of the rows"

// Hypervisor returns a minimal hypervisor that runs a guest on either vendor's
// CPU. It prints two rows in the format of Bench. "shadow-fault" is the ticks
// for the guest's first write to a page that is present and mapped. "exit" is
// the ticks for an entry and a CPUID exit.
func Hypervisor(exits int) []byte {
	return Long(func(g *Guest) {
		g.Mov(EDI, Imm(hostPage))
		g.Mov(ECX, Imm((innerTouched+innerPages<<12-hostPage)/8))
		g.Xor(EAX, EAX)
		g.Rep()
		g.Stos(64)
		g.Mov(EAX, Imm(1))
		g.Cpuid()
		g.Bt(ECX, Imm(5))
		g.Jcc(C, "vmx")
		g.measureInner(exits, g.prepareSVM())
		g.Label("vmx")
		g.measureInner(exits, g.prepareVMX())

		g.Label("inner")
		g.tsc(R14)
		g.Mov(EDI, Imm(innerTouched))
		g.Mov(ECX, Imm(innerPages))
		g.Label("inner.page")
		g.Mov(Ptr(RDI, 0), ECX)
		g.Add(EDI, Imm(1<<12))
		g.Loop("inner.page")
		g.tsc(R13)
		g.Sub(R13, R14)
		g.Cpuid() // the hypervisor never advances past it
	})
}

// measureInner emits the measurements. enter emits code that enters the guest,
// and sets ZF if the exit was caused by CPUID.
func (g *Guest) measureInner(exits int, enter func(first bool)) {
	wrong := g.Unique("wrong")
	g.settle()
	enter(true)
	g.Jcc(NZ, wrong)
	g.result(innerPages, "shadow-fault", R13)
	g.row(BenchOptions{Iterations: exits}, "exit", func() {
		enter(false)
		g.Jcc(NZ, wrong)
	})
	g.Print(BenchEnd + "\n")
	g.Exit(ExitOK)
	g.Label(wrong)
	g.Fail("the inner guest has not come to its CPUID")
}

// mapInner builds an identity mapping in the guest's stage-2 table. On both
// vendors, bits 2:0 grant all rights.
func (g *Guest) mapInner(memoryType int64) {
	const all, large, directory = 7, 0x80, innerTables + 0x2000
	fill := func(at, entry, step, n int64) {
		next := g.Unique("entry")
		g.Mov(EDI, Imm(at))
		g.Mov(EAX, Imm(entry|all))
		g.Mov(ECX, Imm(n))
		g.Label(next)
		g.Stos(64)
		g.Add(EAX, Imm(step))
		g.Loop(next)
	}
	fill(innerTables, innerTables+0x1000, 0, 1)
	fill(innerTables+0x1000, directory, 0, 1)
	fill(directory, large|memoryType, 2<<20, innerTouched>>21)
	fill(directory+innerTouched>>21*8, directory+0x1000, 1<<12, innerPages/512)
	fill(directory+0x1000, innerTouched|memoryType, 1<<12, innerPages)
}

// prepareSVM fills a VMCB (APM volume 2, appendix B).
func (g *Guest) prepareSVM() (enter func(bool)) {
	const svme, longMode, msrHostSave, exitCPUID = 1 << 12, 5 << 8, 0xC0010117, 0x72
	g.mapInner(0)
	g.Mov(ECX, Imm(msrEFER))
	g.Rdmsr()
	g.Or(EAX, Imm(svme))
	g.Wrmsr()
	g.Mov(ECX, Imm(msrHostSave))
	g.Mov(EAX, Imm(hostPage))
	g.Wrmsr()
	for _, f := range [][2]int64{
		{0xC, 1<<31 | 1<<18}, {0x10, 1}, // intercept shutdown, CPUID and VMRUN
		{0x58, 1}, {0x60, 1 << 24}, {0x90, 1}, {0xB0, innerTables},
		{0x410, selCode64 | 0xA9B<<16}, {0x420, selData | 0xC93<<16},
		{0x4D0, svme | longMode}, {0x548, longCR4 | cr4MCE}, {0x550, pageTables}, {0x558, longCR0},
		{0x560, 0x400}, {0x570, 2}, {0x668, 0x70406}, {0x66C, 0x70406},
	} {
		g.Mov(Abs(controlPage+f[0]).Dword(), Imm(f[1]))
	}
	g.Mov(Abs(controlPage+0x578).Dword(), Addr{Label: "inner"})
	return func(bool) {
		g.Mov(EAX, Imm(controlPage))
		g.Vmrun()
		g.Cmp(Abs(controlPage+0x70).Dword(), Imm(exitCPUID))
	}
}

// prepareVMX fills a VMCS (SDM volume 3D, appendices A and B).
func (g *Guest) prepareVMX() (enter func(bool)) {
	const cr4, exitReason, exitCPUID = longCR4 | cr4MCE | 1<<13, 0x4402, 10
	g.mapInner(6 << 3)
	g.Mov(EAX, Imm(cr4))
	g.Mov(CR4, RAX)
	g.Mov(ECX, Imm(0x480))
	g.Rdmsr()
	g.Mov(Abs(hostPage), EAX)
	g.Mov(Abs(controlPage), EAX)
	pointer := Abs(programData)
	g.Mov(pointer.Qword(), Imm(hostPage))
	g.Vmxon(pointer)
	g.Mov(pointer.Qword(), Imm(controlPage))
	g.Vmclear(pointer)
	g.Vmptrld(pointer)
	write := func(field int64, v Operand) {
		g.Mov(RAX, v)
		g.Mov(EDX, Imm(field))
		g.Vmwrite(RDX, RAX)
	}
	// Each entry has a control field, the MSR that reports its required bits,
	// and extra bits to set. The extra bits enable EPT, and 64-bit mode in host
	// and guest.
	for _, c := range [][3]int64{{0x4000, 0x481}, {0x4002, 0x482, 1 << 31}, {0x401E, 0x48B, 2}, {0x400C, 0x483, 1 << 9}, {0x4012, 0x484, 1 << 9}} {
		g.Mov(ECX, Imm(c[1]))
		g.Rdmsr()
		g.Or(EAX, Imm(c[2]))
		write(c[0], RAX)
	}
	const unusable = 1 << 16
	for _, f := range [][2]int64{
		{0x201A, innerTables | 0x5E}, {0x2800, -1}, // four levels with accessed flags; no linked VMCS
		{0xC02, selCode64}, {0xC0C, selTSS}, {0x6C00, longCR0}, {0x6C02, pageTables}, {0x6C04, cr4}, {0x6C0E, idtBase},
		{0x802, selCode64}, {0x4816, 0x209B}, {0x4822, 0x8B},
		{0x4814, unusable}, {0x4818, unusable}, {0x481A, unusable}, {0x481C, unusable}, {0x481E, unusable}, {0x4820, unusable},
		{0x6800, longCR0}, {0x6802, pageTables}, {0x6804, cr4}, {0x681A, 0x400}, {0x6820, 2},
	} {
		write(f[0], Imm(f[1]))
	}
	write(0x681E, Addr{Label: "inner"})
	write(0x6C0C, Addr{Label: "gdt"})
	write(0x6C16, Addr{Label: "vmx.exit"})
	g.Lea(RAX, Ptr(RSP, -8))
	write(0x6C14, RAX)
	g.Jmp("vmx.ready")
	for _, way := range []struct {
		label string
		enter func()
	}{{"vmx.launch", g.Vmlaunch}, {"vmx.resume", g.Vmresume}} {
		g.Label(way.label)
		way.enter()
		g.Fail("the VM entry has failed")
	}
	g.Label("vmx.exit")
	g.Mov(EDX, Imm(exitReason))
	g.Vmread(RAX, RDX)
	g.Cmp(EAX, Imm(exitCPUID))
	g.Ret()
	g.Label("vmx.ready")
	return func(first bool) {
		if first {
			g.Call("vmx.launch")
		} else {
			g.Call("vmx.resume")
		}
	}
}

// BenchCPUID prints Bench's row "cpuid" under a name.
func BenchCPUID(name string) []byte {
	return Long(func(g *Guest) {
		g.row(BenchOptions{Iterations: 1000}, name, func() {
			g.Xor(EAX, EAX)
			g.Cpuid()
		})
		g.Print(BenchEnd + "\n")
	})
}
