package checksum

import (
	"slices"
	"sync"
)

// cache has pages as they are stored. It evicts by the clock algorithm.
type cache struct {
	entries []*cached
	limit   int // of the entries that are charged
	hand    int

	// borrow asks for the memory of loanPages more entries. It may be nil.
	borrow   func() bool
	borrowed int // entries
	refused  int // evictions until the cache asks again
}

type cached struct {
	page *Page
	slot **cached // the pointer in its segment that refers to it
	used bool
}

// cachedBytes is the memory of an entry, without its page.
const cachedBytes = 32

// loanPages is how many entries a full cache borrows at a time.
const loanPages = 256

// put enters a page for a slot. It returns the page that this has displaced, if any.
func (c *cache) put(slot **cached, p *Page) (displaced *Page) {
	if *slot == nil {
		e := c.free()
		*slot, e.slot = e, slot
	}
	displaced, (*slot).page = (*slot).page, p
	return displaced
}

// free returns an entry that no slot has.
func (c *cache) free() *cached {
	if len(c.entries) < max(c.limit, 1)+c.borrowed || c.grow() {
		c.entries = append(c.entries, new(cached))
		return c.entries[len(c.entries)-1]
	}
	for {
		c.hand = (c.hand + 1) % len(c.entries)
		e := c.entries[c.hand]
		if !e.used {
			*e.slot = nil
			return e
		}
		e.used = false
	}
}

// grow tries to borrow more entries.
func (c *cache) grow() bool {
	switch {
	case c.borrow == nil:
		return false
	case c.refused > 0:
		c.refused--
		return false
	case !c.borrow():
		c.refused = loanPages
		return false
	}
	c.borrowed += loanPages
	return true
}

// shrink drops the borrowed entries.
func (c *cache) shrink() {
	keep := min(len(c.entries), c.limit)
	for _, e := range c.entries[keep:] {
		*e.slot = nil
	}
	c.entries = slices.Clone(c.entries[:keep])
	c.borrowed = 0
}

var freePages = sync.Pool{New: func() any { return new(Page) }}

// NewPage returns a page from a pool. Its content is undefined.
func NewPage() *Page { return freePages.Get().(*Page) }

// FreePage returns a page to the pool. p may be nil.
func FreePage(p *Page) {
	if p != nil {
		freePages.Put(p)
	}
}
