package hv

import (
	"cmp"
	"context"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/hv/state"
	"ringo/memory"
)

// maxFrozenWait bounds the total wait for swap in the last round, during which the guest is paused.
const maxFrozenWait = 10 * time.Second

// ErrSwapStalled means that the last round of a copy has waited too long for swap.
var ErrSwapStalled = errcode.Timeout.New("swap stalls, and the VM cannot stay paused for it", "see the node's health")

// copier reads a VM's memory and disks for a MigrationSource.
type copier struct {
	to  Content
	buf []byte
	n   uint64 // bytes that were read
	*RoundReader
}

// ParallelContent is a Content that reads the memory of a round itself, on goroutines of its own.
type ParallelContent interface {
	Content
	// QueueMemory takes the place of Memory and ZeroMemory for a range of at most 2 MiB. The range must
	// have been read before the next round begins, and before the VM is frozen or resumed.
	QueueMemory(memory.Range, *RoundReader) error
}

// RoundReader reads the memory of one round. It is safe for concurrent use.
type RoundReader struct {
	ctx     context.Context
	space   *memory.Space
	again   bool // it is not the first round
	frozen  bool
	reading busyTime // of a frozen VM's reads
}

// busyTime is the time during which at least one of several goroutines was busy.
type busyTime struct {
	mu    sync.Mutex // guards what follows
	busy  int
	since time.Time     // when busy last changed
	total time.Duration // until then
}

// add changes the number of busy goroutines, and returns the time so far.
func (b *busyTime) add(goroutines int) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if b.busy > 0 {
		b.total += now.Sub(b.since)
	}
	b.busy, b.since = b.busy+goroutines, now
	return b.total
}

// all sends every populated page.
func (c *copier) all() error {
	for _, s := range c.space.Slots() {
		for at := uint64(0); at < s.Size; {
			n, held := c.space.Stretch(s.GPA+memory.GPA(at), s.Size-at)
			if held {
				if err := c.memory(s.GPA+memory.GPA(at), n); err != nil {
					return err
				}
			}
			at += n
		}
	}
	return nil
}

// addPage appends a page to a list of ranges of at most state.Piece bytes each.
func addPage(list []memory.Range, g memory.GPA) []memory.Range {
	if last := len(list) - 1; last >= 0 && list[last].GPA+memory.GPA(list[last].Size) == g && list[last].Size < state.Piece {
		list[last].Size += uint64(memory.Page4K)
		return list
	}
	return append(list, memory.Range{GPA: g, Size: uint64(memory.Page4K)})
}

// memory sends [g, g+n), which has at most state.Piece bytes.
func (c *copier) memory(g memory.GPA, n uint64) error {
	c.n += n
	r := memory.Range{GPA: g, Size: n}
	if to, ok := c.to.(ParallelContent); ok {
		return to.QueueMemory(r, c.RoundReader)
	}
	return c.Copy(c.to, r, c.buf, func() error { return nil })
}

// Copy sends a range through buf, which holds whole pages. While it waits for swap it calls waiting four
// times a second, and fails with the first error of that.
func (r *RoundReader) Copy(to Content, from memory.Range, buf []byte, waiting func() error) error {
	for g, end := from.GPA, from.GPA+memory.GPA(from.Size); g < end; g += memory.GPA(len(buf)) {
		p := buf[:min(len(buf), int(end-g))]
		if err := r.read(p, g, waiting); err != nil {
			return err
		}
		err := pieces(p, func(off uint64, p []byte) error { return to.Memory(g+memory.GPA(off), p) },
			func(off, n uint64) error {
				if !r.again {
					return nil // the destination's memory starts as zeros
				}
				return to.ZeroMemory(g+memory.GPA(off), n)
			})
		if err != nil {
			return err
		}
	}
	return nil
}

// read reads guest memory, unless the copy is canceled or a frozen VM waits too long.
func (r *RoundReader) read(p []byte, g memory.GPA, waiting func() error) error {
	if err := r.ctx.Err(); err != nil {
		return err
	}
	if r.frozen {
		r.reading.add(1)
		defer r.reading.add(-1)
	}
	return r.space.ReadAtUnless(p, g, func() error {
		if r.frozen && r.reading.add(0) > maxFrozenWait {
			return ErrSwapStalled
		}
		return cmp.Or(r.ctx.Err(), waiting())
	})
}

// pieces splits p into runs of nonzero pages, for data, and runs of zero pages, for zeros.
func pieces(p []byte, data func(off uint64, p []byte) error, zeros func(off, n uint64) error) error {
	at := 0
	gap := func(to int) error {
		if to == at {
			return nil
		}
		return zeros(uint64(at), uint64(to-at))
	}
	err := state.NonzeroRuns(p, func(off int, run []byte) error {
		if err := gap(off); err != nil {
			return err
		}
		at = off + len(run)
		return data(uint64(off), run)
	})
	if err != nil {
		return err
	}
	return gap(len(p))
}
