package pool

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/layer"
)

const (
	journalMagic = "RINGOJNL"
	journalHead  = 64
	payload      = unit - journalHead
)

// journal is the write position of the journal.
type journal struct {
	layout
	below      block.Disk
	generation uint64
	area       int
	next       uint32 // block of the area

	account *budget.Account // of an elastic pool, for its buffers
	base    uint32          // blocks of the state with which the area begins

	holdsFirst  bool // the area's first block goes to firstBlock, not to the disk
	firstBlock  []byte
	otherCounts bool // the other area may have a whole, newer generation
}

// blockHead is the header of a journal block.
type blockHead struct {
	used       uint32 // bytes of records
	generation uint64 // rises with each change of the area
	number     uint32 // of the block in its area
	first      uint32 // block of the same change
	count      uint32 // blocks of the same change
}

// format adds a block of a change of count blocks to out, which has room for it.
func (j *journal) format(out, records []byte, number uint32, count int) []byte {
	b := out[len(out):][:unit]
	clear(b)
	copy(b, journalMagic)
	binary.LittleEndian.PutUint32(b[12:], uint32(len(records)))
	binary.LittleEndian.PutUint64(b[16:], j.generation)
	binary.LittleEndian.PutUint32(b[24:], number)
	binary.LittleEndian.PutUint32(b[28:], j.next)
	binary.LittleEndian.PutUint32(b[32:], uint32(count))
	copy(b[36:], j.id[:])
	copy(b[journalHead:], records)
	binary.LittleEndian.PutUint32(b[8:], crc32.Checksum(b[12:], castagnoli))
	return out[:len(out)+unit]
}

// parseBlock says whether b is a block of this pool.
func (l *layout) parseBlock(b []byte, number uint32) (blockHead, bool) {
	h := blockHead{
		used:       binary.LittleEndian.Uint32(b[12:]),
		generation: binary.LittleEndian.Uint64(b[16:]),
		number:     binary.LittleEndian.Uint32(b[24:]),
		first:      binary.LittleEndian.Uint32(b[28:]),
		count:      binary.LittleEndian.Uint32(b[32:]),
	}
	ok := string(b[:8]) == journalMagic && [16]byte(b[36:52]) == l.id && h.number == number &&
		h.used <= payload && h.first <= number && number-h.first < h.count &&
		crc32.Checksum(b[12:], castagnoli) == binary.LittleEndian.Uint32(b[8:])
	return h, ok
}

// append writes a change behind the last one, twice, and makes it stable. It writes a batch
// of blocks at a time, so that other requests to the disk do not queue behind a large one.
func (j *journal) append(c change) (err error) {
	batch := ioBatch
	if j.group != 0 {
		batch = elasticBatch
	}
	buffer := layer.NewBuffer(uint64(min(c.length(), batch) * unit))
	data := buffer.Bytes[:0:len(buffer.Bytes)]
	j.account.Force(uint64(cap(buffer.Bytes)))
	defer j.account.Give(uint64(cap(buffer.Bytes)))
	next, end := j.next, j.next+uint32(c.length())
	c.each(func(records []byte) {
		next++
		if err != nil || next > end {
			return
		}
		if data = j.format(data, records, next-1, c.length()); len(data) < cap(data) && next < end {
			return
		}
		err = j.write(next-uint32(len(data)/unit), data)
		data = data[:0]
	})
	buffer.Free() // not after a panic, when the disk may still have it
	if err == nil && next != end {
		err = fmt.Errorf("a change of %d blocks has become one of %d", c.length(), next-j.next)
	}
	if err == nil && j.group == 0 {
		err = block.Sync(j.below)
	}
	if err != nil {
		return fmt.Errorf("journal of the storage pool: %w", err)
	}
	j.next = end
	return nil
}

// write writes both copies of blocks of the area. An elastic pool writes them at once, with FUA.
func (j *journal) write(first uint32, data []byte) (err error) {
	if j.group != 0 {
		return doAll(j.below, j.requests(block.Write, j.area, first, data, data))
	}
	if first == 0 && j.holdsFirst {
		j.firstBlock, first, data = bytes.Clone(data[:unit]), 1, data[unit:]
	}
	for side := 0; side < 2 && len(data) > 0 && err == nil; side++ {
		err = block.WriteAt(j.below, data, j.areaOffset(j.area, side)+uint64(first)*unit)
	}
	return err
}

// fits says whether a change has room in the area.
func (j *journal) fits(c change) bool {
	return uint64(j.next)+uint64(c.length()) <= uint64(j.layout.area)
}

// nextGeneration returns the next generation. Its lower half is random, so that the blocks of an
// interrupted restart are never taken for a part of the next one.
func nextGeneration(generation uint64) uint64 {
	var b [4]byte
	_, _ = rand.Read(b[:]) // it never fails
	return (generation>>32+1)<<32 | uint64(binary.LittleEndian.Uint32(b[:]))
}

// restart begins the other area with the whole state. Then the old one is invalidated, so that it
// is not replayed if the new one is damaged one day.
func (j *journal) restart(state change) error {
	next := j.other()
	if j.otherCounts { // half overwritten, it would look damaged
		if err := errors.Join(next.write(0, blank[:unit]), block.Sync(j.below)); err != nil {
			return fmt.Errorf("journal of the storage pool: %w", err)
		}
	}
	if err := next.begin(state); err != nil {
		return err
	}
	j.invalidate()
	*j = next
	return nil
}

// other returns the start of the next generation, in the other area.
func (j *journal) other() journal {
	next := *j
	next.area, next.next, next.otherCounts = 1-j.area, 0, false
	next.generation = nextGeneration(j.generation)
	return next
}

// begin writes the first change of an area.
func (j *journal) begin(state change) error {
	if state.length() == 0 {
		state = &records{blocks: [][]byte{nil}}
	}
	if !j.fits(state) {
		return fmt.Errorf("journal of the storage pool: the state takes %d blocks of %d: %w", state.length(), j.layout.area, block.ErrNoSpace)
	}
	err := j.append(state)
	j.base = j.next
	return err
}

// invalidate clears the first block of the area. If that is lost, a later start finds the older
// generation and knows it.
func (j *journal) invalidate() {
	if j.group != 0 {
		_ = j.write(0, blank[:unit])
		return
	}
	for side := range 2 {
		_ = block.WriteAt(j.below, blank[:unit], j.areaOffset(j.area, side))
	}
}
