package nvme

import (
	"ringo/devices/diskio"
	"ringo/storage/block"
)

// The NVM command set (section 6).
const (
	opFlush             = 0x00
	opWrite             = 0x01
	opRead              = 0x02
	opWriteZeroes       = 0x08
	opDatasetManagement = 0x09

	// Flags in dword 12.
	flagDeallocate = 1 << 25
	flagFUA        = 1 << 30
)

func blocksOf(c *diskio.Command) uint64 { return uint64(dword(c, 12)&0xFFFF) + 1 }

// offset is the first byte of a block. No disk reaches to where that would wrap.
func (c *Controller) offset(lba []byte) uint64 { return min(le.Uint64(lba), 1<<50) << c.shift }

// Prepare implements diskio.Model.
func (s *submissionQueue) Prepare(c *diskio.Command) diskio.Outcome {
	op := c.Raw[rawOpcode]
	if id := namespaceOf(c); id != theNamespace && (op != opFlush || id != allNamespaces) {
		return finish(c, invalidNamespace)
	}
	if c.Raw[rawFlags] != 0 {
		return finish(c, invalidField)
	}
	switch op {
	case opFlush:
		c.Op = block.Flush
		return diskio.Submit
	case opDatasetManagement:
		return s.deallocate(c)
	case opRead:
	case opWrite:
		c.Op = block.Write
	case opWriteZeroes:
		c.Op, c.Unmap = block.WriteZeroes, dword(c, 12)&flagDeallocate != 0
	default:
		return finish(c, invalidOpcode)
	}
	n := blocksOf(c) << s.c.shift
	c.Offset, c.FUA = s.c.offset(c.Raw[40:]), op != opRead && (dword(c, 12)&flagFUA != 0 || s.c.writeThrough.Load())
	if op == opWriteZeroes {
		c.Length = n
	} else if !c.Reserve(min(n, maxPages*pageSize), 1) {
		return diskio.NoQuota
	} else if status := s.pin(c, n); status != success {
		return finish(c, status)
	}
	return diskio.Submit
}

// discardMax is how many bytes are discarded by one request.
const discardMax = 128 << 20

// deallocate discards the next part of a Dataset Management command's ranges. Cursor has the
// number of a range in its high half, and how many blocks of it are done in the low one.
func (s *submissionQueue) deallocate(c *diskio.Command) diskio.Outcome {
	const attributeDeallocate, rangeSize = 1 << 2, 16
	if dword(c, 11)&attributeDeallocate == 0 {
		return finish(c, success)
	}
	var ranges [256 * rangeSize]byte
	last := uint64(dword(c, 10) & 0xFF)
	c.Op = block.Write
	if status := s.pin(c, (last+1)*rangeSize); status != success {
		return finish(c, status)
	}
	list := c.TakeData(ranges[:0])
	for i, done := c.Cursor>>32, c.Cursor&0xFFFF_FFFF; i <= last; i, done = i+1, 0 {
		r := list[i*rangeSize:]
		blocks := uint64(le.Uint32(r[4:]))
		if done >= blocks {
			continue
		}
		part := min(blocks-done, discardMax>>s.c.shift)
		c.Op, c.Offset, c.Length = block.Discard, s.c.offset(r[8:])+done<<s.c.shift, part<<s.c.shift
		done += part
		if done < blocks || i < last {
			c.Step, c.NextCursor = 1, i<<32|done
		}
		return diskio.Submit
	}
	return finish(c, success)
}
