package logstore

import (
	"cmp"
	"errors"
	"slices"

	"ringo/storage/block"
)

const (
	// keptBoots is how many boots share a full area. Earlier ones are overwritten first.
	keptBoots = 32
	// scanBlocks are read at a time.
	scanBlocks = 32
)

// summary describes a block on the disk.
type summary struct {
	boot, number, serial uint64
	firstSeq, lastSeq    uint64
	first, last          int64 // the earliest and the latest time, in Unix microseconds
	position             int32
	count                int16
	closed               bool
}

func summarize(b *logBlock, position int) summary {
	head := b.entries[0]
	s := summary{
		boot: b.Boot, number: b.Number, serial: b.Serial, position: int32(position), count: int16(len(b.entries)), closed: b.Closed,
		firstSeq: head.Seq, first: head.Time.UnixMicro(),
	}
	for _, e := range b.entries {
		s.lastSeq, s.first, s.last = e.Seq, min(s.first, e.Time.UnixMicro()), max(s.last, e.Time.UnixMicro())
	}
	return s
}

// index has the newest version of each block, the oldest block first.
type index []summary

// scan reads the whole area. A block with a bad sector counts as free.
func scan(d Disk) (x index, err error) {
	blocks := int(d.LogSize() / blockSize)
	for at, step := 0, scanBlocks; at < blocks; {
		n := min(step, blocks-at)
		copies, err := d.ReadLog(uint64(at)*blockSize, uint64(n)*blockSize)
		if bad := errors.Is(err, block.ErrMedium); bad && step > 1 {
			step = 1
			continue
		} else if err != nil && !bad {
			return nil, err
		}
		for i := range n {
			if b := newest(copies, i*blockSize); b != nil {
				x.add(summarize(b, at+i))
			}
		}
		at += n
	}
	return x, nil
}

// add enters a block, unless the index has a later version of it.
func (x *index) add(s summary) {
	i, found := slices.BinarySearchFunc(*x, s, func(a, b summary) int {
		return cmp.Or(cmp.Compare(a.boot, b.boot), cmp.Compare(a.number, b.number))
	})
	if !found {
		*x = slices.Insert(*x, i, s)
	} else if s.serial > (*x)[i].serial {
		(*x)[i] = s
	}
}

// allocate returns a free position in an area of that many blocks, which are at least 2. If none is free it drops a
// block, but never the newest.
func (x *index) allocate(blocks int) int {
	used, sizes := make([]bool, blocks), map[uint64]int{}
	for _, s := range *x {
		used[s.position] = true
		sizes[s.boot]++
	}
	if free := slices.Index(used, false); free >= 0 {
		return free
	}
	victim := 0
	for i, s := range *x {
		if len(sizes) <= min(keptBoots, blocks/2) && sizes[s.boot] > sizes[(*x)[victim].boot] {
			victim = i
		}
	}
	position := (*x)[victim].position
	*x = slices.Delete(*x, victim, victim+1)
	return int(position)
}
