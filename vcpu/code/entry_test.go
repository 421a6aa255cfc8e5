package code

import (
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/memory/npt"
	"ringo/x86"
	"ringo/x86/insn"
)

// rig is guest memory from 0, mapped one to one by the guest's tables at 1000H
// to 4000H, and a fetcher of its instructions.
type rig struct {
	ram    []byte
	fetch  Fetcher
	cache  Cache
	stage2 memory.Stage2
}

// arenaBytes are outside of the Go heap, as the frames of the image are.
var arenaBytes = func() []byte {
	p, err := syscall.Mmap(-1, 0, 8<<20, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		panic(err)
	}
	return p
}()

// arenaBase is the address that an arena says its memory begins at.
const arenaBase = 1 << 32

func newRig(t *testing.T) *rig {
	arena := memorytest.NewArenaOver(arenaBytes)
	s2, err := npt.New(arena, npt.Options{})
	require.NoError(t, err)
	h, err := arena.Alloc(memory.Page2M)
	require.NoError(t, err)
	require.NoError(t, s2.Map(0, h, memory.Page2M, memory.RWX, memory.WriteBack))
	r := &rig{stage2: s2, fetch: NewFetcher(s2, arena, 40), ram: arenaBytes[h-arenaBase:][:x86.PageSize2M]}
	clear(r.ram)
	const rights = x86.PTEPresent | x86.PTEWrite | x86.PTEAccessed
	for i, v := range []uint64{0x2000 | rights, 0x3000 | rights, rights | x86.PTEPageSize} {
		r.put64(0x1000*uint64(i+1), v)
	}
	return r
}

func (r *rig) put64(at, v uint64) {
	for i := range uint64(8) {
		r.ram[at+i] = byte(v >> (8 * i))
	}
}

// at is code at an address, which is written there.
func (r *rig) at(rip uint64, code string) *Source {
	copy(r.ram[rip:], code)
	return &Source{
		RIP: rip, CR3: 0x1000, Generation: r.stage2.Generation(), CR0: x86.CR0PE | x86.CR0PG,
		CR4: x86.CR4PAE, EFER: x86.EFERLME | x86.EFERLMA, Size: insn.Mode64,
	}
}

const (
	cpuid = "\x0F\xA2\x90\x90\x90\x90\x90\x90"
	store = "\xC7\x87\x80\x00\x00\x00\x66\x00\x00\x00" // MOV dword [RDI+80H], 66H
)

// TestEntryHolds: only while nothing has changed that the instruction rests on.
func TestEntryHolds(t *testing.T) {
	for name, change := range map[string]func(*rig, *Source){
		"the first byte":  func(r *rig, _ *Source) { r.ram[0x9000] = 0xC6 },
		"the last byte":   func(r *rig, _ *Source) { r.ram[0x9009] = 1 },
		"the table":       func(r *rig, _ *Source) { r.ram[0x2000] ^= x86.PTEWrite },
		"the last table":  func(r *rig, _ *Source) { r.ram[0x3000] ^= x86.PTEWrite },
		"RIP":             func(_ *rig, s *Source) { s.RIP++ },
		"CR3":             func(_ *rig, s *Source) { s.CR3 = 0x2000 },
		"CS.base":         func(_ *rig, s *Source) { s.CSBase = 1 },
		"the mode":        func(_ *rig, s *Source) { s.Mode = 1 },
		"stage 2":         func(_ *rig, s *Source) { s.Generation++ },
		"an empty cache":  func(r *rig, _ *Source) { r.cache = Cache{} },
		"a forgotten one": func(r *rig, s *Source) { *r.cache.At(s.RIP) = Entry{place: s.Place} },
	} {
		r := newRig(t)
		s := r.at(0x9000, store)
		r.fetch.Learn(&r.cache, s)
		e := r.cache.At(s.RIP)
		require.True(t, e.Holds(&s.Place), name)
		require.EqualValues(t, 10, e.Length())
		require.EqualValues(t, 10, e.Move().Len)
		require.Equal(t, store, string(r.fetch.Bytes()))
		r.ram[0x900A] = 0x77 // behind it
		require.True(t, e.Holds(&s.Place), name)
		change(r, s)
		require.False(t, r.cache.At(s.RIP).Holds(&s.Place), name)
	}
}

// TestLearn: what is no move of 32 bits has its length alone.
func TestLearn(t *testing.T) {
	r := newRig(t)
	for _, code := range []string{cpuid, "\x88\x07" /* MOV [RDI], AL */, "\x48\x89\x07" /* RAX */, "\x01\x07" /* ADD */} {
		s := r.at(0x9000, code)
		r.fetch.Learn(&r.cache, s)
		e := r.cache.At(s.RIP)
		require.True(t, e.Holds(&s.Place), "% x", code)
		require.Zero(t, e.Move().Len, "% x", code)
	}
}

// TestMissing: a page that stage 2 lacks is named, and leaves no entry.
func TestMissing(t *testing.T) {
	r := newRig(t)
	s := r.at(0x9000, cpuid)
	s.CR3 = 0x40_0000
	require.Zero(t, r.fetch.Length(&r.cache, s))
	at, missing := r.fetch.Missing()
	require.True(t, missing)
	require.EqualValues(t, 0x40_0000, at)
	require.False(t, r.cache.At(s.RIP).Holds(&s.Place))
}

// TestPageEnd: an instruction over the end of a page has a length and no entry.
func TestPageEnd(t *testing.T) {
	r := newRig(t)
	s := r.at(0x9FFC, store)
	require.EqualValues(t, 10, r.fetch.Length(&r.cache, s))
	require.False(t, r.cache.At(s.RIP).Holds(&s.Place))
}

// Which addresses collide depends on where a kernel was linked or loaded.
func TestALoopThatFitsTheCacheStopsMissing(t *testing.T) {
	var colliding []uint64
	for rip := uint64(0); len(colliding) < 2*Entries; rip++ {
		if slot(rip) == slot(0) {
			colliding = append(colliding, rip)
		}
	}
	var c Cache
	run := func(loop []uint64, generation uint64) (misses int) {
		for _, rip := range slices.Repeat(loop, 5) {
			p := Place{RIP: rip, Generation: generation}
			if c.At(rip).place != p {
				*c.room(rip) = Entry{place: p, length: 3}
				misses++
			}
		}
		return misses
	}
	require.Equal(t, 3, run(colliding[:3], 1))
	require.Equal(t, Entries, run(colliding[Entries:], 1))
	require.Equal(t, Entries, run(colliding[Entries:], 2), "each replaces its own outdated entry")
}
