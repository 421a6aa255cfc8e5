package pool

import (
	"ringo/storage/block"
)

const (
	// elasticBatch is the most journal blocks that an elastic pool reads or writes in a round trip.
	elasticBatch = 1024
	// firstBatch is the fewest that it reads.
	firstBatch = 16
)

// blockCache reads the journal of an elastic pool ahead, further with each round trip. It serves
// one pass over the journal.
type blockCache struct {
	journal *journal
	blocks  map[uint64]cachedBlock // by offset
	ahead   uint32                 // blocks
}

type cachedBlock struct {
	data []byte
	err  error
}

func newBlockCache(j *journal) *blockCache {
	return &blockCache{journal: j, blocks: map[uint64]cachedBlock{}, ahead: firstBatch}
}

// drop empties the cache.
func (c *blockCache) drop() {
	c.journal.account.Give(uint64(len(c.blocks)) * unit)
	clear(c.blocks)
}

// fetch reads in one round trip. It reads the blocks of a failed request again one by one, in a
// second round trip.
func (c *blockCache) fetch(list []*block.Request) {
	_ = doAll(c.journal.below, list) // each request has its error
	var again []*block.Request
	for _, r := range list {
		for at := uint64(0); at < r.Length; at += unit {
			data := r.Pieces[0][at:][:unit]
			if r.Err != nil && r.Length > unit {
				again = append(again, transfer(block.Read, data, r.Offset+at))
				continue
			}
			if !c.has(r.Offset + at) {
				c.journal.account.Force(unit)
			}
			c.blocks[r.Offset+at] = cachedBlock{data, r.Err}
		}
	}
	if len(again) > 0 {
		c.fetch(again)
	}
}

// reads returns the requests for both copies of count blocks, as far as the area has them.
func (c *blockCache) reads(area int, first, count uint32) []*block.Request {
	j := c.journal
	size := min(count, j.layout.area-min(first, j.layout.area)) * unit
	return j.requests(block.Read, area, first, make([]byte, size), make([]byte, size))
}

func (c *blockCache) has(offset uint64) bool { return c.blocks[offset].data != nil }

// at returns a block that was fetched.
func (c *blockCache) at(offset uint64) ([]byte, error) {
	return c.blocks[offset].data, c.blocks[offset].err
}

// block returns a copy of a journal block.
func (c *blockCache) block(area, side int, n uint32) ([]byte, error) {
	offset := c.journal.blockOffset(area, side, n)
	if !c.has(offset) {
		if len(c.blocks) > 4*elasticBatch {
			c.drop()
		}
		c.ahead = min(4*c.ahead, elasticBatch)
		c.fetch(c.reads(area, n, c.ahead))
	}
	return c.at(offset)
}
