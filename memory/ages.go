package memory

// Age counts the scans since a page was last accessed, up to MaxAge.
type Age uint8

const (
	// WarmAge is the age below which a page justifies a large mapping.
	WarmAge Age = 3
	// ColdAge is the age from which a page is outside the working set.
	ColdAge Age = 12
	// MaxAge is also the age of a page without content.
	MaxAge Age = 1<<ageBits - 1

	ageBits = 4
)

// ages holds the ages of a chunk's pages. Each set holds one bit of all 512, so that a scan of a chunk
// takes a few word operations.
type ages [ageBits]PageSet

var oldest = ages{allPages, allPages, allPages, allPages}

// advance adds one to each age below MaxAge.
func (a *ages) advance() {
	for w := range wordsPerChunk {
		carry := ^(a[0][w] & a[1][w] & a[2][w] & a[3][w])
		for b := range a {
			a[b][w], carry = a[b][w]^carry, a[b][w]&carry
		}
	}
}

func (a *ages) reset(pages PageSet) {
	for b := range a {
		a[b] = a[b].without(pages)
	}
}

func (a *ages) of(i uint64) (age Age) {
	for b := range a {
		age |= Age(a[b][i/64]>>(i%64)&1) << b
	}
	return age
}

func (a *ages) resetPage(i uint64) {
	for b := range a {
		a[b].remove(i)
	}
}

func (a *ages) expirePage(i uint64) {
	for b := range a {
		a[b].add(i)
	}
}

// atLeast returns the pages of that age or more.
func (a *ages) atLeast(age Age) (pages PageSet) {
	for w := range pages {
		word := ^uint64(0) // compares from the lowest bit upwards
		for b := range a {
			if age>>b&1 != 0 {
				word &= a[b][w]
			} else {
				word |= a[b][w]
			}
		}
		pages[w] = word
	}
	return pages
}

// oldestOf is the highest age among the pages; 0 if there are none.
func (a *ages) oldestOf(pages PageSet) (age Age) {
	for b := ageBits - 1; b >= 0; b-- {
		if older := pages.and(a[b]); !older.empty() {
			pages, age = older, age|1<<b
		}
	}
	return age
}

// below counts the pages that are younger.
func (a *ages) below(age Age) int { return entryCount - a.atLeast(age).count() }
