package slab

import (
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/checksum"
)

// Layout says where a volume's data and its checksums lie in a leg. The data is the disk of the volume's private pool.
// Offsets count from DataOffset.
//
// Each segment of checksums lies right before its data. A volume that got its checksums later keeps its first Base
// bytes where they were, and the segments for these bytes follow them.
type Layout struct {
	Slab      Size
	Checksums bool
	Base      uint64
}

// LayoutOf returns the layout of a volume.
func LayoutOf(p *catalog.Pool, d *catalog.Description) Layout {
	return Layout{Size(p.Slab), d.Checksums.Salt != 0, d.Checksums.Base}
}

func segmentsFor(bytes uint64) uint64 {
	return (bytes + checksum.SegmentData - 1) / checksum.SegmentData
}

// data maps an offset of the data to an offset in the leg. length is how many bytes are contiguous from there.
func (l *Layout) data(offset uint64) (at, length uint64) {
	switch {
	case !l.Checksums:
		return offset, ^uint64(0)
	case offset < l.Base:
		return offset, l.Base - offset
	}
	return offset + (offset/checksum.SegmentData+1)*checksum.SegmentSize, checksum.SegmentData - offset%checksum.SegmentData
}

// sums maps an offset of the checksums to an offset in the leg. length is how many bytes are contiguous from there.
func (l *Layout) sums(offset uint64) (at, length uint64) {
	segment := offset / checksum.SegmentSize
	return offset + max(l.Base, segment*checksum.SegmentData), checksum.SegmentSize - offset%checksum.SegmentSize
}

// Data returns how many bytes of data fit in a leg of the given length.
func (l *Layout) Data(slabs uint32) uint64 {
	const stride = checksum.SegmentData + checksum.SegmentSize
	room := l.Slab.Data(slabs)
	if !l.Checksums {
		return room
	}
	return max(min(room, l.Base), room/stride*checksum.SegmentData+max(room%stride, checksum.SegmentSize)-checksum.SegmentSize)
}

// Slabs returns the length of the shortest leg that holds the given bytes of data and their checksums.
func (l *Layout) Slabs(data uint64) uint32 {
	if l.Checksums {
		data = max(data, l.Base)
		data += segmentsFor(data) * checksum.SegmentSize
	}
	return l.Slab.Slabs(data)
}

// sumsSize returns how many bytes of checksums a leg of the given length holds.
func (l *Layout) sumsSize(slabs uint32) uint64 {
	if !l.Checksums || slabs < l.Slabs(0) {
		return 0
	}
	return segmentsFor(l.Data(slabs)) * checksum.SegmentSize
}
