package hv

import (
	"ringo/hv/state"
	"ringo/memory"
	"ringo/storage/block"
)

const (
	// holePiece is the longest range of one ZeroDisk call, so that no request keeps the target's disk
	// busy for long.
	holePiece = 1 << 30
	// holeAlign is a multiple of every sector size: the target's may be larger than the source's.
	holeAlign = uint64(memory.Page4K)
	// spanBatch is how many changed ranges of a disk are collected before they are copied.
	spanBatch = 4096
)

// span is the byte range [from, to) of a disk.
type span struct{ from, to uint64 }

// disk sends a whole disk in the first round, and its changed ranges in later ones.
func (c *copier) disk(l *trackedDisk) error {
	if !c.again {
		return c.spans(l, []span{{0, l.disk.Info().Size}})
	}
	var batch []span
	err := l.changes.Harvest(func(at, n uint64) (err error) {
		if last := len(batch) - 1; last >= 0 && batch[last].to == at {
			batch[last].to += n
			return nil
		}
		if len(batch) == spanBatch {
			err, batch = c.spans(l, batch), batch[:0]
		}
		batch = append(batch, span{at, at + n})
		return err
	})
	if err != nil {
		return err
	}
	return c.spans(l, batch)
}

// spans sends ascending ranges of a disk without reading its holes. Holes are sent as ZeroDisk,
// since the target's disk may hold anything.
//
// One result of NextData serves several ranges, since the search can be long. All ranges must have
// been harvested before it: only then is a write that the result misses sent in the next round.
func (c *copier) spans(l *trackedDisk, list []span) error {
	var data span // the next extent with data
	for _, s := range list {
		for at := s.from; at < s.to; {
			if at >= data.to {
				data = nextData(l.disk, at)
			}
			var end uint64
			var err error
			if at < data.from {
				end = min(data.from, s.to, at+holePiece)
				err = c.to.ZeroDisk(l.number, at, end-at)
			} else {
				end = min(data.to, s.to, at+state.Piece)
				err = c.diskPiece(l, at, c.buf[:end-at])
			}
			if err != nil {
				return err
			}
			at = end
		}
	}
	return nil
}

// nextData returns the disk's next range of data, rounded outwards to holeAlign. Everything past the end of the disk
// counts as data, so that a read fails if the disk has shrunk.
func nextData(d block.Disk, at uint64) span {
	start, length := d.NextData(at)
	if length == 0 {
		return span{start, ^uint64(0)}
	}
	return span{start / holeAlign * holeAlign, (start + length + holeAlign - 1) / holeAlign * holeAlign}
}

// diskPiece reads p from a disk and sends it.
func (c *copier) diskPiece(l *trackedDisk, at uint64, p []byte) error {
	if err := c.ctx.Err(); err != nil {
		return err
	}
	if err := block.ReadAt(l.disk, p, at); err != nil {
		return err
	}
	c.n += uint64(len(p))
	return pieces(p, func(off uint64, p []byte) error { return c.to.Disk(l.number, at+off, p) },
		func(off, n uint64) error { return c.to.ZeroDisk(l.number, at+off, n) })
}
