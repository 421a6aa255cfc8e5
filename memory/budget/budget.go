package budget

import (
	"runtime"
	"sync/atomic"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// ErrExceeded reports that the host has no memory left for an owner.
var ErrExceeded = errcode.Unavailable.Suggest("out of host memory", remedy.FreeHostMemory)

// Source supplies the bytes of an account without a fixed budget. An Account is one too.
type Source interface {
	Take(n uint64) bool
	Force(n uint64)
	Give(n uint64)
}

// Account is the memory of one owner. Any goroutine may use it, and only TakeBlock waits. A nil
// Account grants everything and counts nothing.
type Account struct {
	limit  atomic.Uint64
	source Source // nil if the limit was set aside beforehand
	lender Lender // of an account with a source; it may be nil
	used   atomic.Uint64
	loans  Loans // of a Fixed account
}

// Fixed makes an account with a budget that its maker has set aside.
func Fixed(limit uint64) *Account {
	a := &Account{}
	a.SetLimit(limit)
	return a
}

// SetLimit changes the budget of a Fixed account; the caller has reserved it.
func (a *Account) SetLimit(limit uint64) { a.limit.Store(limit) }

// From makes an account that grows for as long as its source has memory.
func From(s Source) *Account { return &Account{source: s} }

// FromLender is From for an account whose caches can also borrow memory.
func FromLender(s Source, l Lender) *Account { return &Account{source: s, lender: l} }

// Capped returns an account that takes from s, and never holds more than limit.
func Capped(s Source, limit uint64) *Account { return From(both{Fixed(limit), s}) }

// both is a source that charges two.
type both struct{ first, second Source }

func (b both) Take(n uint64) bool {
	if !b.first.Take(n) {
		return false
	}
	ok := b.second.Take(n)
	if !ok {
		b.first.Give(n)
	}
	return ok
}

func (b both) Force(n uint64) {
	b.first.Force(n)
	b.second.Force(n)
}
func (b both) Give(n uint64) {
	b.first.Give(n)
	b.second.Give(n)
}

// Take charges n bytes, unless they exceed the budget.
func (a *Account) Take(n uint64) bool {
	if a == nil {
		return true
	}
	if a.source != nil {
		if !a.source.Take(n) {
			return false
		}
		a.used.Add(n)
		return true
	}
	for {
		used, limit := a.used.Load(), a.limit.Load()
		if used > limit || n > limit-used {
			return false
		}
		if !a.used.CompareAndSwap(used, used+n) {
			continue
		}
		if a.loans.Due(limit - used - n) {
			go a.loans.Recall()
		}
		return true
	}
}

// largeBlock is more than the garbage collector's headroom on the smallest node.
const largeBlock = 8 << 20

// TakeBlock takes n bytes for one allocation, for a caller that may wait. Before a large allocation it collects
// garbage. The runtime would allocate first, while the last such block still occupies the same memory.
func (a *Account) TakeBlock(n uint64) bool {
	ok := a.Take(n)
	if ok && a != nil && n >= largeBlock {
		runtime.GC()
	}
	return ok
}

// Force charges n bytes even beyond the budget, for what cannot be refused without losing data
// or progress. The caller bounds that by other means.
func (a *Account) Force(n uint64) {
	if a == nil {
		return
	}
	if a.source != nil {
		a.source.Force(n)
	}
	a.used.Add(n)
}

// Give returns n bytes that were charged.
func (a *Account) Give(n uint64) {
	if a == nil {
		return
	}
	a.used.Add(-n)
	if a.source != nil {
		a.source.Give(n)
	}
}

// Used returns the bytes that are charged.
func (a *Account) Used() uint64 {
	if a == nil {
		return 0
	}
	return a.used.Load()
}

// Limit is the budget of a Fixed account, and 0 for any other.
func (a *Account) Limit() uint64 {
	if a == nil {
		return 0
	}
	return a.limit.Load()
}
