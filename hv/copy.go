package hv

import (
	"context"
	"errors"
	"time"

	"ringo/hv/state"
	"ringo/memory"
)

// maxFrozenWait bounds the total wait for swap in the last round, during which the guest is paused.
const maxFrozenWait = 10 * time.Second

// ErrSwapStalled means that the last round of a copy has waited too long for swap.
var ErrSwapStalled = errors.New("swap stalls, and the VM cannot stay paused for it")

// copier reads a VM's memory and disks for a Departure.
type copier struct {
	ctx   context.Context
	to    Content
	space *memory.Space
	buf   []byte
	again bool
	n     uint64 // bytes that were read

	frozen  bool
	reading time.Duration // spent on reads of memory so far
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

// memory sends [g, g+n), which must fit in the buffer.
func (c *copier) memory(g memory.GPA, n uint64) error {
	p := c.buf[:n]
	if err := c.read(p, g); err != nil {
		return err
	}
	c.n += n
	return pieces(p, func(off uint64, p []byte) error { return c.to.Memory(g+memory.GPA(off), p) },
		func(off, n uint64) error {
			if !c.again {
				return nil // the destination's memory starts as zeros
			}
			return c.to.ZeroMemory(g+memory.GPA(off), n)
		})
}

// read reads guest memory, unless the copy is canceled or a frozen VM waits too long.
func (c *copier) read(p []byte, g memory.GPA) error {
	if err := c.ctx.Err(); err != nil {
		return err
	}
	began := time.Now()
	err := c.space.ReadAtUnless(p, g, func() error {
		if c.frozen && c.reading+time.Since(began) > maxFrozenWait {
			return ErrSwapStalled
		}
		return c.ctx.Err()
	})
	c.reading += time.Since(began)
	return err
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
