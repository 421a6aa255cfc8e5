package ext4

import (
	"encoding/binary"
	"fmt"
	"math"
)

// run is a contiguous range of a file's blocks.
type run struct {
	at    uint64 // block of the disk; 0: they read as zeroes
	count uint64
}

// mapBlock finds the blocks of a file from its nth on.
func (f *FS) mapBlock(i *inode, n uint64) (run, error) {
	if i.flags&flagExtents != 0 {
		return f.extent(i, n)
	}
	return f.mapped(i, n)
}

const (
	extentMagic = 0xF30A
	extentSize  = 12      // of the header too
	maxDepth    = 5       // of a tree
	maxExtent   = 1 << 15 // blocks; a longer one is not written yet
)

// extent looks in the file's tree of extents. Each step down lowers the depth.
func (f *FS) extent(i *inode, n uint64) (run, error) {
	le := binary.LittleEndian
	b, end := i.iBlock[:], uint64(math.MaxUint32)+1 // the first block that another branch has
	if n >= end {
		return run{}, fmt.Errorf("%w: inode %d is longer than extents reach", ErrDamaged, i.number)
	}
	for depth := -1; ; depth-- {
		count := int(le.Uint16(b[2:]))
		have := int(le.Uint16(b[6:]))
		if le.Uint16(b) != extentMagic || (count+1)*extentSize > len(b) || have > maxDepth || depth >= 0 && have != depth {
			return run{}, fmt.Errorf("%w: the extents of inode %d", ErrDamaged, i.number)
		}
		depth = have
		var e []byte // the last entry that begins at n or before
		for k := range count {
			next := b[(k+1)*extentSize:][:extentSize]
			if first := uint64(le.Uint32(next)); first > n {
				end = min(end, first)
				break
			}
			e = next
		}
		if e == nil {
			return run{count: end - n}, nil
		}
		if depth == 0 {
			return leaf(e, n, end), nil
		}
		var err error
		if b, err = f.metadata(uint64(le.Uint32(e[4:])) | uint64(le.Uint16(e[8:]))<<32); err != nil {
			return run{}, err
		}
	}
}

// leaf reads an extent that begins at block n or before. Behind it is nothing until end.
func leaf(e []byte, n, end uint64) run {
	le := binary.LittleEndian
	skip, count := n-uint64(le.Uint32(e)), uint64(le.Uint16(e[4:]))
	at := uint64(le.Uint32(e[8:])) | uint64(le.Uint16(e[6:]))<<32
	written := count <= maxExtent
	if !written {
		count -= maxExtent
	}
	switch {
	case skip >= count:
		return run{count: end - n}
	case !written:
		return run{count: count - skip}
	}
	return run{at + skip, count - skip}
}

// mapped looks in the file's block map: 12 blocks, then one, two and three levels of blocks
// with numbers of blocks.
func (f *FS) mapped(i *inode, n uint64) (run, error) {
	const direct = 12
	if n < direct {
		return runIn(i.iBlock[:direct*4], n), nil
	}
	n -= direct
	perBlock := f.blockSize / 4
	for level, span := uint64(0), uint64(1); level < 3; level++ {
		span *= perBlock
		if n >= span {
			n -= span
			continue
		}
		at := uint64(binary.LittleEndian.Uint32(i.iBlock[(direct+level)*4:]))
		for ; ; n %= span {
			if at == 0 {
				return run{count: span - n}, nil
			}
			b, err := f.metadata(at)
			if err != nil {
				return run{}, err
			}
			span /= perBlock
			if span == 1 {
				return runIn(b, n), nil
			}
			at = uint64(binary.LittleEndian.Uint32(b[n/span*4:]))
		}
	}
	return run{}, fmt.Errorf("%w: inode %d is longer than its block map reaches", ErrDamaged, i.number)
}

// runIn returns the run that begins at the nth number of a part of a block map.
func runIn(b []byte, n uint64) run {
	b = b[n*4:]
	r := run{at: uint64(binary.LittleEndian.Uint32(b)), count: 1}
	for ; r.count*4 < uint64(len(b)); r.count++ {
		next := uint64(binary.LittleEndian.Uint32(b[r.count*4:]))
		if r.at == 0 && next != 0 || r.at != 0 && next != r.at+r.count {
			break
		}
	}
	return r
}
