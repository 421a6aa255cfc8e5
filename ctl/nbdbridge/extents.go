package nbdbridge

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	v1 "ringo/api/v1"
)

// maxPages is how many lists an extentCache keeps. Each connection of a copy works in another part of the disk.
const maxPages = 16

// extentCache answers questions about single offsets from the node's lists of extents. QEMU asks once for each extent,
// which would otherwise cost a request each.
type extentCache struct {
	size  uint64
	fetch func(ctx context.Context, from uint64) (v1.Extents, error)
	// writes counts the completed changes of the disk. A page is valid only if none has completed since it was requested.
	writes atomic.Uint64

	mu    sync.Mutex // guards pages; held during a fetch, so that no two ask for the same list
	pages []page     // the oldest first
}

// page describes the disk from an offset up to End.
type page struct {
	v1.Extents
	from, writes uint64
}

// run implements nbd.Runs.
func (c *extentCache) run(ctx context.Context, at uint64) (inside bool, length uint64, err error) {
	p, err := c.pageAt(ctx, at)
	if err != nil {
		return false, 0, err
	}
	extents := p.Extents.Extents
	i := sort.Search(len(extents), func(i int) bool { return extents[i].Offset+extents[i].Length > at })
	switch {
	case i == len(extents):
		return false, p.End - at, nil
	case extents[i].Offset > at:
		return false, extents[i].Offset - at, nil
	}
	return true, extents[i].Offset + extents[i].Length - at, nil
}

func (c *extentCache) pageAt(ctx context.Context, at uint64) (page, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	writes := c.writes.Load()
	for _, p := range c.pages {
		if p.writes == writes && p.from <= at && at < p.End {
			return p, nil
		}
	}
	list, err := c.fetch(ctx, at)
	if err != nil {
		return page{}, err
	}
	p := page{Extents: list, from: at, writes: writes}
	if err := p.check(c.size); err != nil {
		return page{}, fmt.Errorf("the node's list of extents from %d on is wrong: %w", at, err)
	}
	if len(c.pages) == maxPages {
		c.pages = slices.Delete(c.pages, 0, 1)
	}
	c.pages = append(c.pages, p)
	return p, nil
}

func (p *page) check(size uint64) error {
	if p.End <= p.from || p.End > size {
		return fmt.Errorf("it ends at %d, and the disk has %d bytes", p.End, size)
	}
	at := p.from
	for _, e := range p.Extents.Extents {
		if e.Offset < at || e.Offset >= p.End || e.Length == 0 || e.Length > p.End-e.Offset {
			return fmt.Errorf("it has %d bytes at %d, and the range from %d to %d is left", e.Length, e.Offset, at, p.End)
		}
		at = e.Offset + e.Length
	}
	return nil
}
