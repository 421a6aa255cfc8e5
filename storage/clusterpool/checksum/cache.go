package checksum

import "sync"

// cache has pages as they are stored. It evicts by the clock algorithm.
type cache struct {
	entries []*cached
	limit   int
	hand    int
}

type cached struct {
	page *Page
	slot **cached // the pointer in its segment that refers to it
	used bool
}

// cachedBytes is the memory of an entry, without its page.
const cachedBytes = 32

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
	if len(c.entries) < max(c.limit, 1) {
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

var freePages = sync.Pool{New: func() any { return new(Page) }}

// NewPage returns a page from a pool. Its content is undefined.
func NewPage() *Page { return freePages.Get().(*Page) }

// FreePage returns a page to the pool. p may be nil.
func FreePage(p *Page) {
	if p != nil {
		freePages.Put(p)
	}
}
