package ext4

import (
	"fmt"

	"ringo/internal/limits"
	"ringo/storage/block"
)

// Limits of a Budget.
const (
	maxMetadata = limits.Ext4Metadata
	maxLog      = limits.Ext4Journals
	maxKept     = 1 << 19 // blocks whose place in a journal is noted
)

// How much metadata of a file system is kept.
const (
	cached      = 32 // blocks
	cachedBytes = 512 << 10
)

// Budget limits the metadata that is read and kept of all file systems of a disk. The zero value is
// unused.
type Budget struct {
	metadata, log uint64 // bytes read
	kept          int
}

func (b *Budget) readMetadata(n uint64) error {
	b.metadata += n
	if b.metadata > maxMetadata {
		return fmt.Errorf("%w: %d MiB of metadata", ErrLimit, maxMetadata>>20)
	}
	return nil
}

func (b *Budget) readLog(n uint64) error {
	b.log += n
	if b.log > maxLog {
		return fmt.Errorf("%w: %d MiB of journals", ErrLimit, maxLog>>20)
	}
	return nil
}

func (b *Budget) keep(n int) error {
	b.kept += n
	if b.kept > maxKept {
		return fmt.Errorf("%w: more than %d blocks in journals", ErrLimit, maxKept)
	}
	return nil
}

// cache has the blocks of metadata that were read last.
type cache struct {
	blocks map[uint64][]byte
	order  [cached]uint64
	next   int
}

// metadata returns a block, which the caller must not change.
func (f *FS) metadata(n uint64) ([]byte, error) {
	c := &f.cache
	if b := c.blocks[n]; b != nil {
		return b, nil
	}
	if err := f.budget.readMetadata(f.blockSize); err != nil {
		return nil, err
	}
	b := make([]byte, f.blockSize)
	if err := f.read(b, n, 0); err != nil {
		return nil, err
	}
	if c.blocks == nil {
		c.blocks = map[uint64][]byte{}
	}
	most := int(min(cached, cachedBytes/f.blockSize))
	if len(c.blocks) == most {
		delete(c.blocks, c.order[c.next])
	}
	c.blocks[n], c.order[c.next] = b, n
	c.next = (c.next + 1) % most
	return b, nil
}

// read fills p from an offset in block n on, through the following blocks. Blocks in the journal
// take precedence.
func (f *FS) read(p []byte, n, from uint64) error {
	last := n + (from+uint64(len(p))+f.blockSize-1)/f.blockSize
	if n >= f.blocks || last > f.blocks {
		return fmt.Errorf("%w: it names blocks %d to %d of %d", ErrDamaged, n, last-1, f.blocks)
	}
	for len(p) > 0 {
		if f.journal.has(n) {
			m := min(uint64(len(p)), f.blockSize-from)
			if err := f.journal.read(p[:m], n, from); err != nil {
				return err
			}
			p, n, from = p[m:], n+1, 0
			continue
		}
		at, end := n, n+1
		for end < last && !f.journal.has(end) {
			end++
		}
		m := min(uint64(len(p)), (end-n)*f.blockSize-from)
		if err := f.readDisk(p[:m], at*f.blockSize+from); err != nil {
			return err
		}
		p, n, from = p[m:], end, 0
	}
	return nil
}

// readDisk fills p with what is on the disk. Whole sectors go straight into p.
func (f *FS) readDisk(p []byte, at uint64) error {
	unit := uint64(max(f.disk.Info().Sector, 1))
	around := func(n uint64) error {
		_, err := block.Reader(f.disk).ReadAt(p[:n], int64(at))
		p, at = p[n:], at+n
		return err
	}
	if head := at % unit; head != 0 {
		if err := around(min(unit-head, uint64(len(p)))); err != nil {
			return err
		}
	}
	if whole := uint64(len(p)) / unit * unit; whole > 0 {
		if err := block.ReadAt(f.disk, p[:whole], at); err != nil {
			return err
		}
		p, at = p[whole:], at+whole
	}
	if len(p) == 0 {
		return nil
	}
	return around(uint64(len(p)))
}
