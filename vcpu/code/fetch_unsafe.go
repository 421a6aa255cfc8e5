package code

import (
	"sync/atomic"
	"unsafe"

	"ringo/memory"
	"ringo/x86"
	"ringo/x86/insn"
)

// Fetcher reads instructions that caused an exit, on the Go side. It sees guest
// memory through the stage-2 table and never changes it.
type Fetcher struct {
	stage2 memory.Stage2
	frames memory.PageAllocator
	paging insn.PagingState
	nested Translator
	access insn.Access // a fetch with the guest's privilege

	// tables are the page table entries that the last walk read.
	tables  [levels]uintptr
	entries [levels]uint64
	depth   int

	// missing is set if an address had no stage-2 mapping.
	missing   bool
	missingAt memory.GPA

	bytes [insn.MaxLen]byte
	n     int // valid ones
}

// NewFetcher makes one for the guests of a stage-2 table, on a processor with
// that many bits of physical addresses.
func NewFetcher(stage2 memory.Stage2, frames memory.PageAllocator, physBits uint8) Fetcher {
	f := Fetcher{stage2: stage2, frames: frames}
	f.paging.PhysBits = physBits
	return f
}

// pointer is this program's address of guest-physical memory that is mapped
// and readable.
func (f *Fetcher) pointer(a memory.GPA) (unsafe.Pointer, bool) {
	m, ok := f.stage2.Lookup(a)
	if !ok || m.Prot&memory.Read == 0 {
		f.missing, f.missingAt = true, a
		return nil, false
	}
	return f.frames.Pointer(m.HPA + memory.HPA(a-m.GPA)), true
}

// Load64 reads a page table entry for insn.Walk and remembers it.
func (f *Fetcher) Load64(gpa uint64) (uint64, bool) {
	p, ok := f.pointer(memory.GPA(gpa &^ 7))
	if !ok {
		return 0, false
	}
	v := atomic.LoadUint64((*uint64)(p))
	if f.depth < levels {
		f.tables[f.depth], f.entries[f.depth] = uintptr(p), v
	}
	f.depth++
	return v, true
}

// CompareAndSwap64 refuses: the processor has just fetched through these
// entries, so their accessed bits are set, or another vCPU has cleared them
// and the guest has to run the instruction again.
func (f *Fetcher) CompareAndSwap64(gpa, old, new uint64) (swapped, ok bool) { return false, false }

// fetch reads instruction bytes from linear address a to the end of its page.
// code is the address of the first byte.
func (f *Fetcher) fetch(a uint64) (code unsafe.Pointer, ok bool) {
	f.depth = 0
	t, err := insn.Walk(f, &f.paging, a, f.access)
	if err != nil {
		return nil, false
	}
	code, ok = f.pointer(memory.GPA(t.GPA))
	if !ok {
		return nil, false
	}
	n := min(insn.MaxLen-f.n, int(x86.PageSize4K-a&x86.PageOffset4K))
	copy(f.bytes[f.n:], unsafe.Slice((*byte)(code), n))
	f.n += n
	return code, true
}

// Source is an instruction's place with the rest of what a fetch needs.
type Source struct {
	Place
	CR0, CR4, EFER, RFLAGS uint64
	CPL                    uint8
	Size                   insn.Mode // of the code
	// Nested is set for an inner guest with physical addresses of its own. Its instructions are not cached.
	Nested Translator
}

// Translator is the part of vcpu.Nester that maps L2's addresses.
type Translator interface {
	Translate(memory.GPA, memory.Prot) memory.Translation
}

// Translate implements insn.Stage2. The processor has checked the rights.
func (f *Fetcher) Translate(_, gpa uint64, _ insn.Access, _ bool) (uint64, error) {
	t := f.nested.Translate(memory.GPA(gpa), memory.Read)
	if t.Outcome != memory.Translated {
		f.missing, f.missingAt = !t.Refused(), t.GPA
		return 0, insn.ErrNotRAM
	}
	return uint64(t.GPA), nil
}

// linear is the linear address of an offset in the code segment.
func (s *Source) linear(rip uint64) uint64 {
	if s.Size == insn.Mode64 {
		return rip
	}
	return uint64(uint32(s.CSBase + rip))
}

// Length finds the length of the instruction at s.RIP and enters it in the cache,
// where the loop finds it the next time. 0 says that it cannot be read: for want
// of a page in stage 2 (Missing), or the guest has changed its page tables
// meanwhile and must run the instruction again.
func (f *Fetcher) Length(c *Cache, s *Source) uint8 {
	// The vCPU is outside the guest, so a flush would not wait for it.
	defer f.stage2.Leave(f.stage2.Enter())
	f.paging.CR0, f.paging.CR3, f.paging.CR4 = s.CR0, s.CR3, s.CR4
	f.paging.EFER, f.paging.RFLAGS = s.EFER, s.RFLAGS
	f.nested, f.paging.Stage2 = s.Nested, nil
	if s.Nested != nil {
		f.paging.Stage2 = f
	}
	f.access = insn.AccessFetch
	if s.CPL == 3 {
		f.access |= insn.AccessUser
	}
	f.n, f.missing = 0, false
	at := s.linear(s.RIP)
	code, ok := f.fetch(at)
	if !ok {
		return 0
	}
	inPage := int(x86.PageSize4K - at&x86.PageOffset4K)
	n, err := insn.Length(f.bytes[:f.n], s.Size)
	if err != nil && f.n < insn.MaxLen {
		if _, ok = f.fetch(s.linear(s.RIP + uint64(f.n))); !ok {
			return 0
		}
		n, err = insn.Length(f.bytes[:f.n], s.Size)
	}
	if err != nil {
		return 0
	}
	f.n = n
	words := (n + wordBytes - 1) / wordBytes
	if inPage >= words*wordBytes && f.depth <= levels && s.Nested == nil {
		f.remember(c, s, code)
	}
	return uint8(n)
}

// Learn decodes and caches an instruction that accesses the xAPIC page. If it is a move of 32 bits, the cache's entry
// describes that move.
func (f *Fetcher) Learn(c *Cache, s *Source) {
	n := f.Length(c, s)
	e := c.At(s.RIP)
	if n == 0 || e.place != s.Place || e.length != n {
		return
	}
	in, err := insn.Decode(f.bytes[:n], s.Size)
	if err != nil {
		return
	}
	if t, ok := in.Transfer(); ok && t.Size == 4 {
		e.move = t
	}
}

// Missing is the page that stage 2 lacked when Length gave 0.
func (f *Fetcher) Missing() (a memory.GPA, ok bool) { return f.missingAt, f.missing }

// Bytes is the instruction that Length has found.
func (f *Fetcher) Bytes() []byte { return f.bytes[:f.n] }

// remember fills the entry of the instruction.
func (f *Fetcher) remember(c *Cache, s *Source, code unsafe.Pointer) {
	n := f.n
	mask := [2]uint64{1<<(8*n) - 1} // all ones for 8 and more
	if n > wordBytes {
		mask[1] = 1<<(8*(n-wordBytes)) - 1
	}
	*c.room(s.RIP) = Entry{
		place:   s.Place,
		code:    uintptr(code),
		bytes:   [2]uint64{leading(f.bytes[:]) & mask[0], leading(f.bytes[wordBytes:]) & mask[1]},
		mask:    mask,
		tables:  f.tables,
		entries: f.entries,
		levels:  uint8(f.depth),
		length:  uint8(n),
	}
}

// leading is the first 8 bytes as the loop's load sees them.
func leading(p []byte) uint64 {
	var v uint64
	for i, b := range p[:min(len(p), wordBytes)] {
		v |= uint64(b) << (8 * i)
	}
	return v
}

// load64 reads a word of guest memory through the direct map.
func load64(p uintptr) uint64 { return atomic.LoadUint64((*uint64)(unsafe.Add(nil, p))) }

// Bytes returns the instruction.
func (e *Entry) Bytes() []byte {
	return (*[2 * wordBytes]byte)(unsafe.Pointer(&e.bytes))[:e.length%(2*wordBytes)]
}
