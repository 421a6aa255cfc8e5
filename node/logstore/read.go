package logstore

import (
	"cmp"
	"errors"
	"iter"
	"slices"
	"time"

	"ringo/node/log"
)

// errChanged means that a block on the disk does not match the index.
var errChanged = errors.New("a block is damaged, or was just overwritten")

// Boot describes the stored log of one boot, as of the call of Boots.
type Boot struct {
	Number        uint64 // ascending
	First, Last   time.Time
	Kept, Missing uint64 // entries
	Closed        bool   // it has ended with a clean shutdown

	disk   Disk
	blocks []summary
	recent []log.Entry // those after the blocks
	memory []log.Entry // have their whole texts, and their latest counts of repeats
}

// Boots returns the oldest first. The last is the current one.
func (s *Store) Boots() (all []*Boot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	boot := func(number uint64) *Boot {
		if len(all) == 0 || all[len(all)-1].Number != number {
			all = append(all, &Boot{Number: number, disk: s.disk})
		}
		return all[len(all)-1]
	}
	for _, x := range s.index {
		if x.number != s.tail.Number { // the tail moves with each write
			b := boot(x.boot)
			b.blocks = append(b.blocks, x)
			b.count(x)
		}
	}
	b := boot(s.boot)
	b.memory, b.recent = s.log.Since(0), slices.Concat(s.tail.entries, s.log.Since(s.next))
	if len(b.recent) > 0 {
		b.count(summarize(&logBlock{entries: b.recent}, 0))
	}
	return all
}

// count adds the next block to the totals.
func (b *Boot) count(x summary) {
	if b.Kept == 0 {
		b.First = time.UnixMicro(x.first)
	}
	b.Kept += uint64(x.count)
	b.Last, b.Missing, b.Closed = time.UnixMicro(x.last), max(x.lastSeq+1, b.Kept)-b.Kept, x.closed
}

// Range selects entries. A zero time is no limit.
type Range struct {
	Since, Until time.Time
	Before       uint64 // selects the entries with a lower Seq
}

// Overlaps reports whether the range overlaps a period.
func (r Range) Overlaps(first, last time.Time) bool {
	return !last.Before(r.Since) && (r.Until.IsZero() || !first.After(r.Until))
}

// Backward yields the entries of a range, the newest first, and an error for each block that cannot be read.
func (b *Boot) Backward(r Range) iter.Seq2[log.Entry, error] {
	return func(yield func(log.Entry, error) bool) {
		each := func(entries []log.Entry) bool {
			for _, e := range slices.Backward(entries) {
				if i, ok := slices.BinarySearchFunc(b.memory, e, func(a, b log.Entry) int { return cmp.Compare(a.Seq, b.Seq) }); ok {
					e = b.memory[i]
				}
				if e.Seq < r.Before && r.Overlaps(e.Time, e.Time) && !yield(e, nil) {
					return false
				}
			}
			return true
		}
		if !each(b.recent) {
			return
		}
		for _, x := range slices.Backward(b.blocks) {
			if x.firstSeq >= r.Before || !r.Overlaps(time.UnixMicro(x.first), time.UnixMicro(x.last+1)) {
				continue
			}
			if entries, err := b.read(x); !each(entries) || err != nil && !yield(log.Entry{}, err) {
				return
			}
		}
	}
}

func (b *Boot) read(x summary) ([]log.Entry, error) {
	copies, err := b.disk.ReadLog(uint64(x.position)*blockSize, blockSize)
	if found := newest(copies, 0); found != nil && found.Serial == x.serial {
		return found.entries, nil
	}
	return nil, cmp.Or(err, errChanged)
}
