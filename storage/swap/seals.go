package swap

import (
	"encoding/binary"

	"ringo/memory"
)

// seal is what opens the page in a slot.
type seal struct {
	nonce uint64
	tag   [tagSize]byte
}

// seals holds the seals of an extent's slots, outside the heap. Each frame has 8 bytes of every seal: the nonce, and
// the two halves of the tag.
type seals struct {
	from   memory.PageAllocator
	frames [3]memory.HPA
}

// alloc is false, and holds nothing, if there are not enough frames.
func (s *seals) alloc(from memory.PageAllocator) bool {
	s.from = from
	for i := range s.frames {
		h, err := from.Alloc(memory.Page4K)
		if err != nil {
			s.freeFirst(i)
			return false
		}
		s.frames[i] = h
	}
	return true
}

func (s *seals) free() { s.freeFirst(len(s.frames)) }

func (s *seals) freeFirst(n int) {
	for _, h := range s.frames[:n] {
		s.from.Free(h, memory.Page4K)
	}
	*s = seals{}
}

// part returns the 8 bytes of the page at g in one of the frames.
func (s *seals) part(frame int, g memory.GPA) []byte {
	return (*[pageSize]byte)(s.from.Pointer(s.frames[frame]))[int(g&chunkMask)/pageSize*8:][:8]
}

func (s *seals) set(g memory.GPA, x seal) {
	binary.LittleEndian.PutUint64(s.part(0, g), x.nonce)
	copy(s.part(1, g), x.tag[:8])
	copy(s.part(2, g), x.tag[8:])
}

func (s *seals) get(g memory.GPA) (x seal) {
	x.nonce = binary.LittleEndian.Uint64(s.part(0, g))
	copy(x.tag[:8], s.part(1, g))
	copy(x.tag[8:], s.part(2, g))
	return x
}
