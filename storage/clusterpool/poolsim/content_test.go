package poolsim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

const sectorSize = 512

// content is what a volume may hold. Each write has a stamp. Zeroes have the stamp 0.
type content struct {
	cells  map[uint64]*cell // by sector; all others are zeroes
	losses int              // counts the calls of forget
	newest uint64           // the highest stamp
}

type cell struct {
	now     []uint64 // what a read may give
	durable []uint64 // what it may give after a crash
	written bool     // the last write is answered, and a flush makes it durable
	writes  int

	settled []settled // since the content was made or last uncertain
	zeroed  bool      // zeroes were written
}

// settled says that a write was durable before the one after a stamp began.
type settled struct{ stamp, before uint64 }

// settle notes that the last write is durable.
func (x *cell) settle(c *content, stamp uint64) {
	x.durable = []uint64{stamp}
	if len(x.settled) == 0 || x.settled[len(x.settled)-1].stamp != stamp {
		x.settled = append(x.settled, settled{stamp, c.newest})
	}
}

func newContent() *content { return &content{cells: map[uint64]*cell{}} }

// fillSector writes a stamp all over a sector, with the sector's number.
func fillSector(b []byte, sector, stamp uint64) {
	if stamp == 0 {
		clear(b[:sectorSize])
		return
	}
	binary.LittleEndian.PutUint64(b, stamp)
	binary.LittleEndian.PutUint64(b[8:], sector^stamp*0x9e3779b97f4a7c15)
	for n := 16; n < sectorSize; n *= 2 {
		copy(b[n:], b[:n])
	}
}

// forget allows all that was not flushed to be gone.
func (c *content) forget() {
	c.losses++
	for _, x := range c.cells {
		x.now, x.written = slices.Clone(x.durable), false
	}
}

// write notes the start of a write, and returns the function that notes its success.
func (c *content) write(first, count, stamp uint64) (done func(fua bool)) {
	var cells []*cell
	c.newest = max(c.newest, stamp)
	for sector := first; sector < first+count; sector++ {
		if c.cells[sector] == nil && stamp != 0 {
			c.cells[sector] = &cell{now: []uint64{0}, durable: []uint64{0}}
		}
		if x := c.cells[sector]; x != nil {
			cells = append(cells, x)
			x.now = append(x.now, stamp)
			x.durable = append(x.durable, stamp)
			x.written = false
			x.writes++
			x.zeroed = x.zeroed || stamp == 0
		}
	}
	losses := c.losses
	return func(fua bool) {
		for _, x := range cells {
			if fua {
				x.settle(c, stamp)
			}
			if fua || losses == c.losses {
				x.now, x.written = []uint64{stamp}, true
			}
		}
	}
}

// flush notes the start of a flush, and returns the function that notes its success.
func (c *content) flush() (done func()) {
	var cells []*cell
	var writes []int
	for _, x := range c.cells {
		if x.written {
			cells, writes = append(cells, x), append(writes, x.writes)
		}
	}
	return func() {
		for i, x := range cells {
			if x.written && x.writes == writes[i] {
				x.settle(c, x.now[0])
			}
		}
	}
}

// read notes the start of a read, and returns the function that judges its data. What a read has given,
// the next one gives too, unless settles is false.
func (c *content) read(first uint64) (done func(data []byte, settles bool) error) {
	losses := c.losses
	return func(data []byte, settles bool) error {
		var want [sectorSize]byte
		for sector := first; len(data) > 0; sector, data = sector+1, data[sectorSize:] {
			stamp, x := binary.LittleEndian.Uint64(data), c.cells[sector]
			fillSector(want[:], sector, stamp)
			switch {
			case !bytes.Equal(want[:], data[:sectorSize]) || x == nil && stamp != 0:
				return fmt.Errorf("sector %d has foreign data: %x", sector, data[:24])
			case x == nil:
			case !slices.Contains(x.now, stamp):
				return fmt.Errorf("sector %d has write %d, and not one of %v", sector, stamp, x.now)
			case settles && losses == c.losses:
				x.now = []uint64{stamp}
			}
		}
		return nil
	}
}

// clone returns a copy in which what may be read now is durable.
func (c *content) clone() *content {
	next := newContent()
	for sector, x := range c.cells {
		next.cells[sector] = &cell{now: slices.Clone(x.now), durable: slices.Clone(x.now)}
	}
	return next
}

// allow lets each sector be as in another content too.
func (c *content) allow(other *content) {
	for sector := range other.cells {
		if c.cells[sector] == nil {
			c.cells[sector] = &cell{durable: []uint64{0}}
		}
	}
	for sector, x := range c.cells {
		x.settled = nil
		if o := other.cells[sector]; o != nil {
			x.durable = append(x.durable, o.durable...)
		} else {
			x.durable = append(x.durable, 0)
		}
	}
	c.forget()
}

// mayEndAt lets the sectors from one on be zeroes, as after a shrink.
func (c *content) mayEndAt(end uint64) {
	for sector, x := range c.cells {
		if sector >= end {
			x.durable = append(x.durable, 0)
			x.settled = nil
			x.zeroed = true
		}
	}
	c.forget()
}
