package dma

import (
	"time"

	"ringo/devices"
	"ringo/memory/budget"
)

// Allowance is the heap that the slices of a queue's requests may take before it borrows.
const Allowance = 16 << 10

const (
	borrowStep = 16 << 10
	// trimTime is how long a queue that has borrowed keeps the slices of idle requests.
	trimTime = time.Second
)

// Loan accounts for the slices of a queue's requests, whose sizes the driver decides. They keep
// their capacity, so that requests do not allocate. What exceeds the Allowance is borrowed from the
// VM's budget before the next request is taken; if the budget refuses, the queue waits until one of
// its own requests is back. So a queue depends on no other for its progress. The queue guards it.
type Loan struct {
	budget   *budget.Account
	trimmer  devices.Timer
	debt     int // bytes of the slices, less the Allowance and what is borrowed
	borrowed int
}

// NewLoan makes an empty one. While something is borrowed, a timer calls trim, which drops the
// slices of idle requests and calls Trimmed.
func (h *Host) NewLoan(trim func()) Loan {
	return Loan{budget: h.Budget, trimmer: h.Clock.NewTimer(trim), debt: -Allowance}
}

// Charge counts bytes that slices have gained, or lost if it is negative.
func (l *Loan) Charge(bytes int) { l.debt += bytes }

// Clear says that all slices were dropped.
func (l *Loan) Clear() { l.debt = -Allowance - l.borrowed }

// Owes reports whether Borrow must succeed before the next request.
func (l *Loan) Owes() bool { return l.debt > 0 }

// Borrow settles the debt, if there is one; false if the budget refuses.
func (l *Loan) Borrow() bool {
	if !l.Owes() {
		return true
	}
	n := (l.debt + borrowStep - 1) / borrowStep * borrowStep
	if !l.budget.Take(uint64(n)) {
		return false
	}
	if l.borrowed == 0 {
		l.trimmer.Reset(trimTime)
	}
	l.borrowed, l.debt = l.borrowed+n, l.debt-n
	return true
}

// Repay gives back what the slices no longer take.
func (l *Loan) Repay() {
	n := min(l.borrowed, max(-l.debt, 0))
	l.borrowed, l.debt = l.borrowed-n, l.debt+n
	l.budget.Give(uint64(n))
}

// Trimmed sets the timer again if something is still borrowed.
func (l *Loan) Trimmed() {
	if l.borrowed != 0 {
		l.trimmer.Reset(trimTime)
	}
}

// Close stops the timer and repays everything: the slices go with the queue, and the VM may outlive it.
func (l *Loan) Close() {
	l.trimmer.Stop()
	l.Clear()
	l.Repay()
}
