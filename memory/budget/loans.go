package budget

import (
	"sync"
	"sync/atomic"
)

// A Cache can do without the memory that it has borrowed.
type Cache interface {
	// Shrink drops all that the cache keeps in borrowed memory, and then calls Repay. It may be called on any goroutine.
	Shrink()
}

// Lender lends memory that nobody needs now. A loan is no charge: it refuses nobody, and is recalled instead.
type Lender interface {
	// Lend lends n more bytes to a cache, or refuses. It never waits.
	Lend(c Cache, n uint64) bool
	// Repay ends all loans of a cache.
	Repay(c Cache)
}

// Loans is the ledger of a Lender. The zero value is empty.
type Loans struct {
	total atomic.Uint64

	mu     sync.Mutex // protects caches
	caches map[Cache]uint64
}

// Total returns the bytes that are lent.
func (l *Loans) Total() uint64 { return l.total.Load() }

// Lend enters a loan, unless all loans would take more than a quarter of the memory that is idle.
func (l *Loans) Lend(c Cache, n, idle uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.total.Load()+n > idle/4 {
		return false
	}
	if l.caches == nil {
		l.caches = map[Cache]uint64{}
	}
	l.caches[c] += n
	l.total.Add(n)
	return true
}

// Repay ends the loans of a cache.
func (l *Loans) Repay(c Cache) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total.Add(-l.caches[c])
	delete(l.caches, c)
}

// Due reports whether the loans take more than half of the memory that is idle, and so have to be recalled. The distance
// to the limit of Lend keeps small changes from emptying the caches.
func (l *Loans) Due(idle uint64) bool { return l.total.Load() > idle/2 }

// Recall has all caches shrink. The caller holds no lock that a cache may wait for.
func (l *Loans) Recall() {
	l.mu.Lock()
	caches := make([]Cache, 0, len(l.caches))
	for c := range l.caches {
		caches = append(caches, c)
	}
	l.mu.Unlock()
	for _, c := range caches {
		c.Shrink()
	}
}

// Lend implements Lender. A Fixed account lends from the unused part of its budget, and any other asks its source. A nil
// Account lends nothing.
func (a *Account) Lend(c Cache, n uint64) bool {
	switch {
	case a == nil:
		return false
	case a.source == nil:
		return a.loans.Lend(c, n, a.idle())
	}
	return a.lender != nil && a.lender.Lend(c, n)
}

// Repay implements Lender.
func (a *Account) Repay(c Cache) {
	switch {
	case a == nil:
	case a.source == nil:
		a.loans.Repay(c)
	case a.lender != nil:
		a.lender.Repay(c)
	}
}

// idle returns the unused part of a Fixed account's budget.
func (a *Account) idle() uint64 {
	limit := a.limit.Load()
	return limit - min(limit, a.used.Load())
}
