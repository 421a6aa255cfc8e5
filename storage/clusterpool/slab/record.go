package slab

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// Version is the newest format that this package reads. Each header is written with the oldest version that can express
// it.
const Version = 2

const (
	slotSize   = 32 << 10
	recordHead = 48
)

// Errors of reading a header.
var (
	ErrNone    = errors.New("it has no header of a cluster pool")
	ErrNewer   = errors.New("its header is of a newer version of Ringo")
	ErrDamaged = errors.New("both copies of its header are damaged")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// record is a JSON text in two slots at the start of a disk. A change is first written to the slot
// that does not have the newest one, so a power cut leaves the old text or the new one. Then it goes to
// the other, so damage to one slot does not bring the old text back.
type record struct {
	disk     block.Disk
	magic    string
	owner    [16]byte // what earlier users of the same blocks have left does not have it
	sequence uint64   // of the newest text; its lowest bit is its slot
}

// sum checks a block, or a record, that begins with a magic of 8 bytes and the checksum of the rest.
func sum(b []byte) uint32 { return crc32.Checksum(b[12:], castagnoli) }

// writeStable writes with FUA.
func writeStable(d block.Disk, b []byte, offset uint64) error {
	return block.Do(d, &block.Request{Op: block.Write, FUA: true, Offset: offset, Length: uint64(len(b)), Pieces: [][]byte{b}})
}

func (r *record) write(v any, version uint32) error {
	text, err := json.Marshal(v)
	if err != nil || recordHead+len(text) > slotSize {
		return errors.Join(err, fmt.Errorf("a header of %d bytes", len(text)))
	}
	b := make([]byte, (recordHead+len(text)+unit-1)/unit*unit)
	copy(b, r.magic)
	binary.LittleEndian.PutUint32(b[12:], version)
	copy(b[16:], r.owner[:])
	binary.LittleEndian.PutUint32(b[40:], uint32(len(text)))
	copy(b[recordHead:], text)
	for range 2 {
		binary.LittleEndian.PutUint64(b[32:], r.sequence+1)
		binary.LittleEndian.PutUint32(b[8:], sum(b))
		if err := writeStable(r.disk, b, (r.sequence+1)%2*slotSize); err != nil {
			return err
		}
		r.sequence++
	}
	return nil
}

// read decodes the newest text. A slot that cannot be read may be the newer one, so that is an error.
func (r *record) read(v any) error {
	var slots [2][]byte
	errs := layer.Parallel(2, func(i int) (err error) {
		slots[i], err = r.readSlot(uint64(i) * slotSize)
		return err
	})
	var newest []byte
	failure := ErrNone
	for i, err := range errs {
		switch {
		case errors.Is(err, ErrDamaged):
			failure = ErrDamaged
		case errors.Is(err, ErrNone):
		case err != nil:
			return err
		case newest == nil || binary.LittleEndian.Uint64(slots[i][32:]) > r.sequence:
			newest, r.sequence = slots[i], binary.LittleEndian.Uint64(slots[i][32:])
		}
	}
	if newest == nil {
		return failure
	}
	if err := json.Unmarshal(newest[recordHead:][:binary.LittleEndian.Uint32(newest[40:])], v); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

func (r *record) readSlot(offset uint64) ([]byte, error) {
	b := make([]byte, unit)
	if err := block.ReadAt(r.disk, b, offset); err != nil {
		return nil, err
	}
	if string(b[:8]) != r.magic || [16]byte(b[16:32]) != r.owner {
		return nil, ErrNone
	}
	length := (recordHead + uint64(binary.LittleEndian.Uint32(b[40:])) + unit - 1) / unit * unit
	if length > slotSize {
		return nil, ErrDamaged
	}
	if length > unit {
		b = make([]byte, length)
		if err := block.ReadAt(r.disk, b, offset); err != nil {
			return nil, err
		}
	}
	switch {
	case binary.LittleEndian.Uint32(b[8:]) != sum(b) || recordHead+uint64(binary.LittleEndian.Uint32(b[40:])) > length:
		return nil, ErrDamaged
	case binary.LittleEndian.Uint32(b[12:]) > Version:
		return nil, ErrNewer
	}
	return b, nil
}
