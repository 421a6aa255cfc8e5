package ahci

import (
	"ringo/devices/diskio"
	"ringo/memory"
)

// A command's data is in the regions of its PRD table (AHCI section 4.2.3.3). A large transfer
// goes to the disk in parts, one after the other.
const (
	regionSize  = 16
	partMax     = 2 << 20
	partRegions = 256
)

// region reads entry i of the table; false if there is none.
func (p *port) region(c *diskio.Command, i uint64) (a memory.GPA, n uint64, ok bool) {
	var entry [regionSize]byte
	if i >= uint64(le.Uint16(c.Raw[rawHeader+2:])) || p.recent.ReadAt(entry[:], table(c)+regionsAt+memory.GPA(i*regionSize)) != nil {
		return 0, 0, false
	}
	return memory.GPA(le.Uint64(entry[:])), uint64(le.Uint32(entry[12:])&(1<<22-1)) + 1, true
}

// reserve takes pin quota for the next part of a transfer of total bytes.
func (p *port) reserve(c *diskio.Command, total uint64) bool {
	return c.Reserve(min(total-c.Progress, p.part), min(int(le.Uint16(c.Raw[rawHeader+2:])), partRegions))
}

// pin pins the next part of a transfer of total bytes, a multiple of unit. It is false if the
// regions are not RAM, too few, or too small to make up a unit. Cursor has the number of a region
// at or before Progress in its low 16 bits, and above them where in the transfer that starts.
func (p *port) pin(c *diskio.Command, total, unit uint64) bool {
	i, start := c.Cursor&0xFFFF, c.Cursor>>16
	end, next := min(total, c.Progress+p.part), c.Cursor
	for limit := i + partRegions; i < limit && start < end; i++ {
		a, n, ok := p.region(c, i)
		if !ok {
			return false
		}
		from, to := max(start, c.Progress), min(start+n, end)
		if from < to && c.Pin(a+memory.GPA(from-start), to-from) != nil {
			return false
		}
		if to&^(unit-1) >= start {
			next = start<<16 | i
		}
		start += n
	}
	c.Truncate(c.Length &^ (unit - 1))
	c.Offset, c.Value = c.Offset+c.Progress, uint32(total)
	if c.Progress+c.Length < total {
		c.Step, c.NextCursor = c.Length, next
	}
	return c.Length != 0
}

// copyData copies between data and the regions, from byte off of the transfer on. It gives the
// number of bytes, which is less if the regions end.
func (p *port) copyData(c *diskio.Command, data []byte, off uint64, access func([]byte, memory.GPA) error) (done int, ok bool) {
	for i := uint64(0); done < len(data) && i < partRegions; i++ {
		a, n, ok := p.region(c, i)
		if !ok {
			break
		}
		skip := min(off, n)
		part := data[done:min(uint64(len(data)), uint64(done)+n-skip)]
		if access(part, a+memory.GPA(skip)) != nil {
			return done, false
		}
		off, done = off-skip, done+len(part)
	}
	return done, true
}

// answer ends a command with data for the guest.
func (p *port) answer(c *diskio.Command, data []byte) diskio.Outcome {
	n, ok := p.copyData(c, data, 0, p.c.memory.WriteAt)
	c.Value = uint32(n)
	if !ok {
		return refuse(c, errorAborted)
	}
	return diskio.Done
}
