package pool

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"ringo/api/errcode"
	"ringo/storage/block"
)

// Version is the newest format of a pool of a fixed size. Such a pool has the oldest one that can
// hold it, so that older versions of Ringo can use it.
const Version = versionPacked

const (
	versionSnapshots = 2 // from the first snapshot on
	versionPacked    = 3 // while the state fits into the journal only in packed records, or a volume has maxExtents
	versionElastic   = 4 // of elastic pools only
)

// emulatedFlag, in the field of the version, says that volumes have sectors of 512 bytes whatever the
// disk has. Earlier releases take it for a newer version, and so show no guest other sectors.
const emulatedFlag = 1 << 16

// partialFlag, in the same field, says that the journal may have partial extents.
const partialFlag = 1 << 17

// manyFlag, in the same field, says that the journal may have more than baseVolumes volumes.
const manyFlag = 1 << 18

const (
	unit      = 4096 // the size and alignment of all metadata
	minExtent = 4096
	maxExtent = 16 << 20
	magic     = "RINGOPOL"
)

// Errors of Open, which wraps them with details.
var (
	ErrNoPool  = errcode.Conflict.New("there is no storage pool", "make the pool first")
	ErrNewer   = errcode.Conflict.New("the storage pool is of a newer version of Ringo", "")
	ErrDamaged = errors.New("the storage pool is damaged")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// layout is the pool's superblock; the geometry never changes. It is in the first block of the disk
// and in the last one.
type layout struct {
	version  uint32
	emulated bool // see emulatedFlag
	partial  bool // see partialFlag
	many     bool // see manyFlag
	id       [16]byte
	size     uint64 // bytes of the disk
	extent   uint64 // bytes
	extents  uint32
	area     uint32 // blocks of a journal area
	first    uint64 // byte of the first extent
	group    uint32 // extents of a group; 0 unless the pool is elastic (groups.go)
}

// plan divides a disk. The areas have room for the worst-case state, and a quarter more for
// changes.
func plan(size, extent uint64, id [16]byte) (layout, error) {
	l := layout{version: 1, id: id, size: size / unit * unit, extent: extent}
	if err := checkExtent(extent); err != nil {
		return l, err
	}
	count := l.size / extent
	if count >= maxExtents {
		return l, fmt.Errorf("%d bytes have more than %d extents of %d; choose larger ones", size, uint64(maxExtents), extent)
	}
	worst := (count+mapsPerBlock-1)/mapsPerBlock + (baseVolumes+volumesPerBlock-1)/volumesPerBlock
	l.area = uint32(worst + max(worst/4, 16))
	head := unit + 2*uint64(l.area)*unit
	l.first = (head + extent - 1) / extent * extent
	if l.first+extent+head > l.size {
		return l, fmt.Errorf("a disk of %d bytes is too small for a pool: metadata takes %d", size, l.first+head)
	}
	l.extents = uint32((l.size - head - l.first) / extent)
	return l, nil
}

func checkExtent(extent uint64) error {
	if extent < minExtent || extent > maxExtent || extent&(extent-1) != 0 {
		return fmt.Errorf("extents of %d bytes: the size must be a power of two from %d to %d", extent, minExtent, maxExtent)
	}
	return nil
}

// areaOffset is the first byte of an area. Side 0 has the copies at the start of the
// disk, side 1 those at its end.
func (l *layout) areaOffset(area, side int) uint64 {
	if side == 0 {
		return unit + uint64(area)*uint64(l.area)*unit
	}
	return l.size - unit - uint64(2-area)*uint64(l.area)*unit
}

// at is where an extent begins.
func (l *layout) at(extent uint32) uint64 {
	if l.group != 0 {
		return uint64(extent/l.group+1)*groupHead + uint64(extent)*l.extent
	}
	return l.first + uint64(extent)*l.extent
}

func (l *layout) format() []byte {
	b := make([]byte, unit)
	copy(b, magic)
	version := l.version
	if l.emulated {
		version |= emulatedFlag
	}
	if l.partial {
		version |= partialFlag
	}
	if l.many {
		version |= manyFlag
	}
	binary.LittleEndian.PutUint32(b[12:], version)
	copy(b[16:], l.id[:])
	binary.LittleEndian.PutUint64(b[32:], l.size)
	binary.LittleEndian.PutUint64(b[40:], l.extent)
	binary.LittleEndian.PutUint32(b[48:], l.extents)
	binary.LittleEndian.PutUint32(b[52:], l.area)
	binary.LittleEndian.PutUint64(b[56:], l.first)
	binary.LittleEndian.PutUint32(b[64:], l.group)
	binary.LittleEndian.PutUint32(b[8:], crc32.Checksum(b[12:], castagnoli))
	return b
}

// parseVersion checks a superblock, and returns its version, which is at most newest.
func parseVersion(b []byte, newest uint32) (uint32, error) {
	if string(b[:8]) != magic {
		return 0, ErrNoPool
	}
	if sum := crc32.Checksum(b[12:], castagnoli); sum != binary.LittleEndian.Uint32(b[8:]) {
		return 0, fmt.Errorf("%w: the checksum of its first block is %08x, not %08x", ErrDamaged, sum, binary.LittleEndian.Uint32(b[8:]))
	}
	v := binary.LittleEndian.Uint32(b[12:]) &^ (emulatedFlag | partialFlag | manyFlag)
	if v == 0 || v > newest {
		return 0, fmt.Errorf("%w: its format has version %d, this Ringo knows %d; start the newer Ringo", ErrNewer, v, newest)
	}
	return v, nil
}

func hasPartialFlag(b []byte) bool { return binary.LittleEndian.Uint32(b[12:])&partialFlag != 0 }
func hasManyFlag(b []byte) bool    { return binary.LittleEndian.Uint32(b[12:])&manyFlag != 0 }

// parse reads the layout of a disk of the given size.
func parse(b []byte, size uint64) (layout, error) {
	v, err := parseVersion(b, Version)
	if err != nil {
		return layout{}, err
	}
	l := layout{
		version: v, id: [16]byte(b[16:32]), size: binary.LittleEndian.Uint64(b[32:]), extent: binary.LittleEndian.Uint64(b[40:]),
		extents: binary.LittleEndian.Uint32(b[48:]), area: binary.LittleEndian.Uint32(b[52:]), first: binary.LittleEndian.Uint64(b[56:]),
		emulated: binary.LittleEndian.Uint32(b[12:])&emulatedFlag != 0, partial: hasPartialFlag(b), many: hasManyFlag(b),
	}
	if l.size > size {
		return l, fmt.Errorf("%w: it was made on %d bytes, but the disk has %d", ErrDamaged, l.size, size)
	}
	if !l.valid() {
		return l, fmt.Errorf("%w: its parts do not fit into %d bytes", ErrDamaged, l.size)
	}
	return l, nil
}

// valid reports whether all parts fit on the disk without overlap.
func (l *layout) valid() bool {
	head := unit + 2*uint64(l.area)*unit
	return checkExtent(l.extent) == nil &&
		l.extents > 0 && l.extents < maxExtents && l.area > 0 && (l.size|l.first)%unit == 0 &&
		l.first >= head && l.first <= l.size && head+uint64(l.extents)*l.extent <= l.size-l.first
}

// readLayout takes the first copy or the last.
func readLayout(d block.Disk) (layout, error) {
	size := d.Info().Size / unit * unit
	if size < 2*unit {
		return layout{}, ErrNoPool
	}
	b := make([]byte, unit)
	var l layout
	err := block.ReadAt(d, b, 0)
	if err == nil {
		l, err = parse(b, size)
	}
	if err == nil || errors.Is(err, ErrNewer) {
		return l, err
	}
	if again := block.ReadAt(d, b, size-unit); again != nil {
		return l, again
	}
	if second, again := parse(b, size); again == nil || errors.Is(again, ErrNewer) {
		return second, again
	}
	return l, err
}
