package pool

import (
	"encoding/binary"
	"fmt"
)

// Kinds of records. Numbers are little-endian.
const (
	recordVolume = 1 // id 4, size 8, flags 1, length of the name 1, name: made or changed
	recordDelete = 2 // id 4
	recordMap    = 3 // id 4, first extent of the volume 4, first of the disk 4, count 4
	recordUnmap  = 4 // id 4, first extent of the volume 4, count 4
	recordShare  = 5 // as recordMap, of extents that other volumes may have too; since version 2
	recordRuns   = 6 // id 4, count 2, so many packed runs, each as a recordShare; since version 3
	// extent 4, its parent plus one 4, missing granules 8; only with partialFlag
	recordPartial = 7
)

// Flags of a volume.
const (
	flagImport   = 1 // its import has not ended
	flagSnapshot = 2 // it is read-only; since version 2
	flagTrash    = 4 // it is in the trash; a version without this flag sees one more volume
)

const (
	maxName         = 63
	mapSize         = 17
	mapsPerBlock    = payload / mapSize
	volumesPerBlock = payload / (15 + maxName)
	runsPerPartial  = 3 // packed runs take at least the room of a recordPartial
)

// A packed run is 8 bytes: from the lowest bit on, its first extent in the volume, its first
// extent in the pool, and its length less one.
const (
	extentBits   = 26 // enough for maxExtents
	maxRun       = 1 << (64 - 2*extentBits)
	runsHead     = 7
	runSize      = 8
	runsPerBlock = (payload - runsHead) / runSize
)

// storedMark is the first extent of a run of zero marks in a record, in version 4. No pool has it.
const storedMark = maxExtents - 1

func stored(extent uint32) uint32 {
	if isMark(extent) {
		return storedMark
	}
	return extent
}

// records are encoded changes, cut into payloads of blocks: no record lies
// across two.
type records struct {
	blocks   [][]byte
	count    int    // records
	packed   bool   // there is a recordRuns
	head     []byte // of the last one
	partials bool   // there is a recordPartial
	// initial, if not nil, holds the first records, none of them packed. Most commits have few.
	initial []byte
	// full, if not nil, gets each block but the last, and only that one is kept.
	full func([]byte)
}

// add makes room for a record of n bytes and gives it.
func (r *records) add(n int) []byte {
	last := len(r.blocks) - 1
	switch {
	case last >= 0 && len(r.blocks[last])+n <= cap(r.blocks[last]):
	case last >= 0 && len(r.blocks[last])+n <= payload:
		r.blocks[last] = append(make([]byte, 0, payload), r.blocks[last]...)
	case last < 0 && n <= cap(r.initial):
		r.blocks, last = append(r.blocks, r.initial), 0
	case last >= 0 && r.full != nil:
		r.full(r.blocks[last])
		r.blocks[last] = r.blocks[last][:0]
	default:
		r.blocks = append(r.blocks, make([]byte, 0, payload))
		last++
	}
	r.count++
	b := r.blocks[last]
	r.blocks[last] = b[:len(b)+n]
	return r.blocks[last][len(b):]
}

// addFirst copies the first record of b, and returns the rest.
func (r *records) addFirst(b []byte) []byte { return b[copy(r.add(recordSize(b)), b):] }

func (r *records) volume(v *volume) {
	b := r.add(15 + len(v.name))
	b[0] = recordVolume
	binary.LittleEndian.PutUint32(b[1:], v.id)
	binary.LittleEndian.PutUint64(b[5:], v.size)
	b[13], b[14] = v.flags, byte(len(v.name))
	copy(b[15:], v.name)
}

func (r *records) deleted(id uint32) {
	b := r.add(5)
	b[0] = recordDelete
	binary.LittleEndian.PutUint32(b[1:], id)
}

// mapped is a record of the kind recordMap or recordShare.
func (r *records) mapped(kind byte, id, first, extent, count uint32) {
	var b []byte
	if last := len(r.blocks) - 1; last >= 0 && len(r.blocks[last])+mapSize <= cap(r.blocks[last]) { // add, inlined
		block := &r.blocks[last]
		*block, r.count = (*block)[:len(*block)+mapSize], r.count+1
		b = (*block)[len(*block)-mapSize:]
	} else {
		b = r.add(mapSize)
	}
	b[0] = kind
	binary.LittleEndian.PutUint64(b[1:], uint64(id)|uint64(first)<<32)
	binary.LittleEndian.PutUint64(b[9:], uint64(stored(extent))|uint64(count)<<32)
}

// run adds a run to the last record, or begins a recordRuns with it. Only such records may
// follow the first one.
func (r *records) run(id, first, extent, count uint32) {
	for count > 0 {
		n := min(count, maxRun)
		var b []byte
		if r.packed && binary.LittleEndian.Uint32(r.head[1:]) == id && len(r.blocks[len(r.blocks)-1])+runSize <= payload {
			b = r.add(runSize)
		} else {
			b = r.add(runsHead + runSize)
			r.packed, r.head, b = true, b[:runsHead], b[runsHead:]
			r.head[0] = recordRuns
			binary.LittleEndian.PutUint32(r.head[1:], id)
			clear(r.head[5:])
		}
		binary.LittleEndian.PutUint16(r.head[5:], binary.LittleEndian.Uint16(r.head[5:])+1)
		binary.LittleEndian.PutUint64(b, uint64(first)|uint64(stored(extent))<<extentBits|uint64(n-1)<<(2*extentBits))
		first, extent, count = first+n, extent+n, count-n
	}
}

func (r *records) unmapped(id, first, count uint32) {
	b := r.add(13)
	b[0] = recordUnmap
	for i, n := range []uint32{id, first, count} {
		binary.LittleEndian.PutUint32(b[1+4*i:], n)
	}
}

// partial has the size of a recordMap.
func (r *records) partial(extent uint32, x partial) {
	b := r.add(mapSize)
	b[0], r.partials = recordPartial, true
	if isMark(x.parent) {
		x.parent = storedMark + 1
	}
	binary.LittleEndian.PutUint32(b[1:], extent)
	binary.LittleEndian.PutUint32(b[5:], x.parent)
	binary.LittleEndian.PutUint64(b[9:], x.missing)
}

// replay applies the records of one block. They are untrusted, even with a right checksum.
func (s *state) replay(b []byte) error {
	for len(b) > 0 {
		if b = s.staged.addRecords(b); len(b) == 0 {
			break
		}
		kind, size := b[0], recordSize(b)
		if size == 0 || size > len(b) {
			return fmt.Errorf("a record of kind %d is cut short or unknown", kind)
		}
		if err := s.apply(kind, b[1:size]); err != nil {
			return err
		}
		b = b[size:]
	}
	return nil
}

// recordSize returns 0 for an invalid record.
func recordSize(b []byte) int {
	switch b[0] {
	case recordVolume:
		if len(b) > 14 {
			return 15 + int(b[14])
		}
	case recordDelete:
		return 5
	case recordMap, recordShare, recordPartial:
		return mapSize
	case recordUnmap:
		return 13
	case recordRuns:
		if len(b) >= runsHead {
			return runsHead + runSize*int(binary.LittleEndian.Uint16(b[5:]))
		}
	}
	return 0
}

func (s *state) apply(kind byte, b []byte) error {
	number := func(i int) uint32 { return binary.LittleEndian.Uint32(b[4*i:]) }
	v := s.staged.volume
	if v == nil || v.id != number(0) {
		v = s.volumes[number(0)]
	}
	if kind != recordShare && kind != recordRuns {
		s.seal()
	}
	if kind == recordPartial {
		return s.replayPartial(number(0), partial{binary.LittleEndian.Uint64(b[8:]), number(1)})
	}
	if kind == recordVolume {
		return s.define(v, number(0), binary.LittleEndian.Uint64(b[4:]), b[12], string(b[14:]))
	}
	if v == nil {
		return fmt.Errorf("a record names volume %d, which does not exist", number(0))
	}
	var gone pendingFree
	switch kind {
	case recordDelete:
		s.forget(v, &gone)
		s.leave(v)
	case recordMap, recordShare:
		return s.claim(v, number(1), number(2), number(3), kind == recordShare)
	case recordRuns:
		for b = b[runsHead-1:]; len(b) > 0; b = b[runSize:] {
			const mask = 1<<extentBits - 1
			run := binary.LittleEndian.Uint64(b)
			if err := s.claim(v, uint32(run&mask), uint32(run>>extentBits&mask), uint32(run>>(2*extentBits))+1, true); err != nil {
				return err
			}
		}
	case recordUnmap:
		if err := v.within(s, number(1), number(2)); err != nil {
			return err
		}
		s.unassign(v, number(1), number(2), &gone)
	}
	s.releaseAll(&gone)
	return nil
}
