package hv

import (
	"ringo/hv/state"
	"ringo/memory"
)

// copier reads a VM's memory and disks for a Departure.
type copier struct {
	to    Content
	space *memory.Space
	buf   []byte
	again bool
	n     uint64 // bytes that were read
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
	if err := c.space.ReadAt(p, g); err != nil {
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
