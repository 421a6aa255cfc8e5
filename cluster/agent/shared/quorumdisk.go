package shared

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"ringo/api/errcode"
	"ringo/cluster/core"
	"ringo/storage/block"
)

// The record is little-endian and fills one sector. It names its writer, so no two nodes ever write
// the same bytes. docs/internals/cluster-formats.md has the format.
const (
	magic      = "RINGOTIE"
	version    = 1
	headerSize = 56 // bytes before the IDs
	maxIDs     = 2
)

// swapTimeout is how long the disk may take.
const swapTimeout = 2 * time.Second

var (
	// ErrForeign says that the sector holds something else.
	ErrForeign = errcode.Conflict.New("the place for the record that breaks the tie is in use", "take another LUN, or write zeros over it")

	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// QuorumDisk holds the tie-break record of two nodes, in one dedicated sector of a shared LUN. The
// sector is zero at first.
type QuorumDisk struct {
	Disk    block.Shared
	Offset  uint64
	Cluster uint64 // the cluster ID
}

// Swap changes the record if it equals s.Old, and returns the resulting record. After an error it
// is unknown whether the record was changed.
func (t *QuorumDisk) Swap(s *core.Swap) (core.Record, error) {
	ctx, cancel := context.WithTimeout(context.Background(), swapTimeout)
	defer cancel()
	for {
		old := make([]byte, max(t.Disk.Info().Sector, 1))
		if err := block.ReadAt(t.Disk, old, t.Offset); err != nil {
			return core.Record{}, err
		}
		now, err := t.decode(old)
		if err != nil || s.Read || !now.Equal(s.Old) {
			return now, err
		}
		if len(s.New.May) > maxIDs {
			return now, fmt.Errorf("%d nodes for a tie, and there are two at most", len(s.New.May))
		}
		err = t.Disk.CompareAndWrite(ctx, t.Offset, old, t.encode(&s.New, len(old)))
		if !errors.Is(err, block.ErrMiscompare) {
			return s.New, err
		}
	}
}

func (t *QuorumDisk) encode(r *core.Record, size int) []byte {
	b := make([]byte, size)
	copy(b, magic)
	binary.LittleEndian.PutUint32(b[12:], version)
	for i, n := range []uint64{t.Cluster, r.Sequence, r.Generation, r.By, uint64(len(r.May))} {
		binary.LittleEndian.PutUint64(b[16+8*i:], n)
	}
	for i, id := range r.May {
		binary.LittleEndian.PutUint64(b[headerSize+8*i:], id)
	}
	binary.LittleEndian.PutUint32(b[8:], crc32.Checksum(b[12:], castagnoli))
	return b
}

func (t *QuorumDisk) decode(b []byte) (r core.Record, err error) {
	empty := true
	for _, c := range b {
		empty = empty && c == 0
	}
	if empty {
		return r, nil
	}
	number := func(i int) uint64 { return binary.LittleEndian.Uint64(b[16+8*i:]) }
	switch {
	case len(b) < headerSize+8*maxIDs || string(b[:8]) != magic || binary.LittleEndian.Uint32(b[8:]) != crc32.Checksum(b[12:], castagnoli):
		return r, fmt.Errorf("%w: by something that is no such record; nothing is overwritten", ErrForeign)
	case binary.LittleEndian.Uint32(b[12:]) != version:
		return r, fmt.Errorf("%w: by a later version of Ringo", ErrForeign)
	case number(0) != t.Cluster:
		return r, fmt.Errorf("%w: by another cluster; give each its own", ErrForeign)
	case number(4) > maxIDs:
		return r, fmt.Errorf("%w: by a record of %d nodes", ErrForeign, number(4))
	}
	r = core.Record{Sequence: number(1), Generation: number(2), By: number(3)}
	for i := range number(4) {
		r.May = append(r.May, binary.LittleEndian.Uint64(b[headerSize+8*i:]))
	}
	return r, nil
}
