package part

import (
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// ErrNone means that a disk has no partition table.
var ErrNone = errors.New("the disk has no partition table")

// Partition is an entry of a table.
type Partition struct {
	Number     int // from 1, as in the names of Linux's devices
	Type       GUID
	ID         GUID
	Start      uint64 // bytes
	Size       uint64 // bytes
	Attributes uint64
	Name       string // at most 36 characters
	MBRType    byte   // in an MBR, the only thing but the place
}

// Table is a partition table.
type Table struct {
	MBR        bool // else GPT
	ID         GUID
	Partitions []Partition
	// Damage is the fault of one copy of a GPT while the other is intact. Write repairs it.
	Damage error
}

// Open gives a partition as a disk.
func (p *Partition) Open(d block.Disk) (*Disk, error) {
	disk, err := New(d, p.Start, p.Size)
	if err != nil {
		return nil, fmt.Errorf("partition %d: %w", p.Number, err)
	}
	return disk, nil
}

// Read reads a disk's table. Where there is none, the error is ErrNone.
func Read(d block.Disk) (*Table, error) {
	info := d.Info()
	unit := uint64(info.Sector)
	if unit < 512 || info.Size < 4*unit {
		return nil, fmt.Errorf("disk of %d bytes with sectors of %d: %w", info.Size, unit, ErrNone)
	}
	first := make([]byte, unit)
	if err := block.ReadAt(d, first, 0); err != nil {
		return nil, fmt.Errorf("partition table: %w", err)
	}
	list, protective, err := readMBR(first, info)
	switch {
	case err != nil:
		return nil, err
	case protective:
		return readGPT(d)
	case len(list) == 0:
		return nil, ErrNone
	}
	return &Table{MBR: true, Partitions: list}, nil
}

// check refuses partitions that lie over each other or outside of [from, to).
func check(list []Partition, from, to uint64) error {
	sorted := slices.Clone(list)
	slices.SortFunc(sorted, func(a, b Partition) int {
		if a.Start < b.Start {
			return -1
		}
		return 1
	})
	for i, p := range sorted {
		switch {
		case p.Size == 0 || p.Start < from || p.Start > to || p.Size > to-p.Start:
			return fmt.Errorf("partition %d has %d bytes at %d, but partitions may lie only from %d to %d", p.Number, p.Size, p.Start, from, to)
		case i > 0 && sorted[i-1].Start+sorted[i-1].Size > p.Start:
			return fmt.Errorf("partitions %d and %d overlap", sorted[i-1].Number, p.Number)
		}
	}
	return nil
}
