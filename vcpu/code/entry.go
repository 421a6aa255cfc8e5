package code

// This file is used by the loop in the nucleus.

import "ringo/x86/insn"

const (
	// Entries is how many instructions of a vCPU are kept.
	Entries = 32
	levels  = 5
	// wordBytes is how many bytes an entry compares, once or twice. An
	// instruction so near to the end of its page that it needs bytes from
	// behind that has no entry.
	wordBytes = 8
)

// Place is where a processor fetches, and all that decides what it gets there
// but the contents of memory.
type Place struct {
	RIP, CR3, CSBase uint64
	// Mode is what beside CR3 and CSBase decides how code is fetched and
	// decoded, packed as the backend likes.
	Mode uint64
	// Generation is the stage-2 table's generation.
	Generation uint64
}

// is compares field by field: the nucleus has no use for the runtime's comparison
// of memory, which may use vector registers.
func (p *Place) is(q *Place) bool {
	return p.RIP == q.RIP && p.CR3 == q.CR3 && p.CSBase == q.CSBase && p.Mode == q.Mode && p.Generation == q.Generation
}

// Entry is a decoded instruction and what its decoding rests on. A zeroed entry
// fits nothing, because its length is 0.
//
// It holds while mode, CR3, CS and RIP are the same, the value in every page
// table entry of the walk, the stage-2 generation, and the instruction bytes. So
// a guest that changes its code or its page tables, or has them changed by
// another vCPU, gets no stale instruction. The pointers in an entry are good as
// long as the generation is: a frame is freed only after the stage-2 flush that
// the vCPU acknowledges by taking over the new generation.
type Entry struct {
	place   Place
	code    uintptr         // address of the first byte
	bytes   [2]uint64       // the bytes under mask
	mask    [2]uint64       // the second is 0 for an instruction of 8 bytes or less
	tables  [levels]uintptr // addresses of the page table entries
	entries [levels]uint64
	levels  uint8
	length  uint8
	move    insn.Transfer
}

// Length is the length of the instruction in bytes.
func (e *Entry) Length() uint64 { return uint64(e.length) }

// Move is the instruction, if Fetcher.Learn has found it to be a move of 32
// bits; else its Len is 0.
func (e *Entry) Move() *insn.Transfer { return &e.move }

// Holds reports whether the instruction that e describes is still the one that
// the processor would fetch at p.
func (e *Entry) Holds(p *Place) bool {
	if !e.place.is(p) || e.length == 0 {
		return false
	}
	for i := range e.tables[:min(e.levels, levels)] {
		if load64(e.tables[i]) != e.entries[i] {
			return false
		}
	}
	return load64(e.code)&e.mask[0] == e.bytes[0] &&
		(e.mask[1] == 0 || load64(e.code+wordBytes)&e.mask[1] == e.bytes[1])
}

// Cache holds the entries of a vCPU, outside of the Go heap. It is fully associative, because a miss
// costs several exits' work, and a conflict would repeat it in each round of a guest's loop.
type Cache struct {
	entries [Entries]Entry
	hints   [256]uint8 // by slot: the entry that was found last
	oldest  uint8
}

// slot differs for neighbouring instructions, wherever their page lies.
func slot(rip uint64) uint8 { return uint8(rip) }

// At is the entry for an address, or another's.
func (c *Cache) At(rip uint64) *Entry {
	hint := &c.hints[slot(rip)]
	for left := Entries; ; left-- {
		if e := &c.entries[*hint%Entries]; e.place.RIP == rip && e.length != 0 || left == 0 {
			return e
		}
		*hint++
	}
}

// room is where the entry of an address goes: to its own old one, or to the oldest.
func (c *Cache) room(rip uint64) *Entry {
	if e := c.At(rip); e.place.RIP == rip && e.length != 0 {
		return e
	}
	i := c.oldest % Entries
	c.hints[slot(rip)], c.oldest = i, i+1
	return &c.entries[i]
}
