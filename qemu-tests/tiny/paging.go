package tiny

import (
	. "ringo/x86/asm"
)

// The memory of the guests that measure paging.
const (
	pageBytes = 0x1000
	// The sparse region has content in one page of each 2 MiB, the data region in all.
	sparseBegin, sparsePages = 16 << 20, 4096
	dataBegin, dataPages     = 32 << 20, 16384

	// PagingData is the size of the data region, and PagingRAM the RAM that these guests need.
	PagingData = dataPages * pageBytes
	PagingRAM  = dataBegin + PagingData

	wakeVector = 0x43
	// faultTicks is less than any exit takes, and more than any access without one.
	faultTicks = 300
	// loadTicks is less than a fault takes that loads a page, and more than one that only maps it.
	loadTicks = 7000
)

// What FaultBench prints: before it fills its pages, after that, a second before it touches
// them, and when it has.
const (
	PagingEmpty   = "pages are empty"
	PagingFilled  = "pages are filled"
	PagingTouches = "touches follow"
	PagingTouched = "pages are touched"
)

// Content is the pages that a guest fills its data region with, again and again.
type Content [64 * pageBytes]byte

// FaultBench fills the data region and sleeps for some seconds, in which the host evicts pages. Then it
// writes to half of them out of order, and checks their content. It prints the mean ticks of the writes
// that loaded a page as "bench refault TICKS", their number as "refault-count", and the ticks of all other
// writes as "refault-rest". With firstTouch, the rows "first-touch" follow, for pages that it has never accessed.
func FaultBench(c *Content, seconds int, firstTouch bool) []byte {
	return Long(func(g *Guest) {
		g.startSleeper()
		g.Print(PagingEmpty + "\n")
		g.sleep(1)
		for at := int64(sparseBegin); at < dataBegin; at += 2 << 20 {
			g.Mov(Abs(at).Dword(), Imm(1))
		}
		g.fillData(c)
		g.Print(PagingFilled + "\n")
		g.sleep(seconds)
		g.Print(PagingTouches + "\n")
		g.sleep(1)
		g.timeFaults("refault", dataBegin, dataPages, loadTicks)
		g.Print(PagingTouched + "\n")
		g.sleep(2)
		if firstTouch {
			g.timeFaults("first-touch", sparseBegin, sparsePages, faultTicks)
		}
	})
}

// Sparse writes to every eighth page from 16 MiB up to so many MiB, every 5 seconds.
func Sparse(mib int) []byte {
	return Long(func(g *Guest) {
		g.startSleeper()
		g.Label("round")
		g.Mov(EDI, Imm(sparseBegin))
		g.Label("page")
		g.Mov(Ptr(RDI, 0), EDI)
		g.Add(EDI, Imm(8*pageBytes))
		g.Cmp(EDI, Imm(int64(mib)<<20))
		g.Jcc(B, "page")
		g.sleep(5)
		g.Jmp("round")
	})
}

// Idler fills the data region, and then only sleeps.
func Idler(c *Content) []byte {
	return Long(func(g *Guest) {
		g.startSleeper()
		g.fillData(c)
		g.Label("rest")
		g.sleep(1)
		g.Jmp("rest")
	})
}

// Worker sleeps for some seconds, fills the data region and never rests again: it writes to one page
// after the other, with 10,000 instructions between two. After warm passes over the region
// it prints the mean ticks of so many more as "bench pass TICKS". The instructions are NOPs, which an
// emulator runs fastest.
func Worker(c *Content, seconds, warm, passes int) []byte {
	return Long(func(g *Guest) {
		g.startSleeper()
		g.sleep(seconds)
		g.fillData(c)
		work := func(passes int) {
			page, compute := g.Unique("page"), g.Unique("compute")
			g.Mov(R15D, Imm(int64(passes)*dataPages))
			g.Label(page)
			g.pageOf(R15D, dataBegin, dataPages)
			g.Inc(Ptr(RDI, 8).Dword())
			g.Mov(ECX, Imm(25))
			g.Label(compute)
			for range 398 {
				g.Nop()
			}
			g.Dec(ECX)
			g.Jcc(NZ, compute)
			g.Dec(R15D)
			g.Jcc(NZ, page)
		}
		work(warm)
		g.tsc(R14)
		work(passes)
		g.tsc(R13)
		g.Sub(R13, R14)
		g.result(passes, "pass", R13)
	})
}

func (g *Guest) startSleeper() {
	g.LikeLinux()
	g.APIC()
	g.APICWrite(apicTimerDivide, Imm(divideBy1))
	g.APICWrite(apicLVTTimer, Imm(wakeVector))
}

// sleep halts for some seconds of an APIC timer that counts at 1 GHz. It changes R15.
func (g *Guest) sleep(seconds int) {
	label := g.Unique("sleep")
	g.Mov(R15D, Imm(int64(seconds)))
	g.Label(label)
	g.APICWrite(apicTimerCount, Imm(1_000_000_000))
	g.Sti()
	g.Hlt()
	g.Cli()
	g.Dec(R15D)
	g.Jcc(NZ, label)
}

// fillData gives the data region its content. Each page begins with its address.
func (g *Guest) fillData(c *Content) {
	g.Jmp("fill")
	g.Label("content")
	g.Data8(c[:]...)
	g.Label("fill")
	g.Mov(EDI, Imm(dataBegin))
	g.Label("fill.copy")
	g.Lea(RSI, At("content"))
	g.Mov(ECX, Imm(int64(len(c)/8)))
	g.Rep()
	g.Movs(64)
	g.Cmp(EDI, Imm(PagingRAM))
	g.Jcc(B, "fill.copy")
	g.Label("fill.stamp")
	g.Sub(EDI, Imm(pageBytes))
	g.Mov(Ptr(RDI, 0), EDI)
	g.Cmp(EDI, Imm(dataBegin))
	g.Jcc(A, "fill.stamp")
}

// pageOf sets EDI to page n of a region, in an order that no readahead follows.
func (g *Guest) pageOf(n Reg, begin, pages int64) {
	const stride = 2531 // odd, so that it reaches every page
	g.Mov(EAX, Imm(stride))
	g.Mul(n)
	g.And(EAX, Imm(pages-1))
	g.Shl(EAX, Imm(12))
	g.Lea(EDI, Ptr(RAX, begin))
}

// timeFaults writes to half of a region's pages. It prints the cost of the
// writes that took at least least ticks, which count as faults.
func (g *Guest) timeFaults(name string, begin, pages, least int64) {
	next, resident, good := g.Unique("next"), g.Unique("resident"), g.Unique("good")
	g.Xor(R12D, R12D) // faults
	g.Xor(R11D, R11D) // their ticks
	g.Xor(R10D, R10D) // the ticks of all writes
	g.Mov(R15D, Imm(pages/2))
	g.Label(next)
	g.pageOf(R15D, begin, pages)
	g.tsc(R14)
	g.Mov(Ptr(RDI, 8), EDI)
	g.tsc(R13)
	g.Sub(R13, R14)
	g.Add(R10, R13)
	g.Cmp(R13, Imm(least))
	g.Jcc(B, resident)
	g.Inc(R12D)
	g.Add(R11, R13)
	g.Label(resident)
	if begin == dataBegin {
		g.Cmp(Ptr(RDI, 0), EDI)
		g.Jcc(E, good)
		g.Fail("a page has lost its content")
		g.Label(good)
	}
	g.Dec(R15D)
	g.Jcc(NZ, next)

	g.Sub(R10, R11)
	g.result(1, name+"-rest", R10)
	g.result(1, name+"-count", R12)
	g.Cmp(R12D, Imm(1))
	g.Adc(R12D, Imm(0)) // no division by 0
	g.Mov(RAX, R11)
	g.Xor(EDX, EDX)
	g.Div(R12)
	g.result(1, name, RAX)
}
