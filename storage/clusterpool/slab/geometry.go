package slab

const (
	unit = 4096 // the size and alignment of metadata

	// lunHead is the space at the start of a LUN, for its header and for Scratch.
	lunHead = 1 << 20
	// Scratch is the offset of a block that holds nothing, for the fencing probe.
	Scratch = 2 * slotSize

	zoneSlabs  = 512
	zoneLabels = 2 * zoneSlabs * unit

	// A leg begins with its header and its write-intent bitmap.
	BitmapOffset = 2 * slotSize
	DataOffset   = 256 << 10

	// MinSize and MaxSize bound the size of a slab, which is a power of two.
	MinSize = 1 << 20
	MaxSize = 256 << 20
	// MaxCount bounds the slabs of one LUN.
	MaxCount = 1 << 22
)

// Size is the size of a pool's slabs in bytes. It decides where everything lies on a LUN.
type Size uint64

// SizeFor suits the first LUN of a pool: it gets at least 256 slabs, if it has the room.
func SizeFor(lun uint64) Size {
	s := Size(MaxSize)
	for s > MinSize && s.Count(lun) < 256 {
		s /= 2
	}
	return s
}

// Valid reports whether a pool can have slabs of this size.
func (s Size) Valid() bool { return s >= MinSize && s <= MaxSize && s&(s-1) == 0 }

func (s Size) zone() uint64 { return zoneLabels + zoneSlabs*uint64(s) }

// Count is how many slabs a LUN of so many bytes has.
func (s Size) Count(lun uint64) uint32 {
	body := lun - min(lun, lunHead)
	rest := body % s.zone()
	return uint32(min(body/s.zone()*zoneSlabs+(rest-min(rest, zoneLabels))/uint64(s), MaxCount))
}

// Offset is where a slab begins.
func (s Size) Offset(slab uint32) uint64 {
	return lunHead + uint64(slab/zoneSlabs)*s.zone() + zoneLabels + uint64(slab%zoneSlabs)*uint64(s)
}

// labelOffset is where one of the two copies of a slab's label is.
func (s Size) labelOffset(slab uint32, side int) uint64 {
	return lunHead + uint64(slab/zoneSlabs)*s.zone() + (uint64(side)*zoneSlabs+uint64(slab%zoneSlabs))*unit
}

// Data is how many bytes a leg of so many slabs has for its volume.
func (s Size) Data(slabs uint32) uint64 { return max(uint64(slabs)*uint64(s), DataOffset) - DataOffset }

// Slabs is the length of the shortest leg that has so many bytes for its volume.
func (s Size) Slabs(data uint64) uint32 {
	return uint32((data + DataOffset + uint64(s) - 1) / uint64(s))
}

// Region is how many bytes one bit of a leg's bitmap stands for.
func (s Size) Region() uint64 { return min(4<<20, uint64(s)/4) }

// Group is how many regions of a leg's bitmap are marked at once: 16, or those of one slab if that is less. The page of
// activity has one bit for each group.
func (s Size) Group() uint64 { return min(16, uint64(s)/s.Region()) }
