// Package panics keeps a panic in management from ending the machine.
//
// A panic is *contained* if only management's code was on the stack that it has unwound. That code defers its unlocks,
// and no VM depends on its state. Any other code may have left a lock held or a disk's metadata half changed, so its
// panic goes on.
//
// Management starts its goroutines by Go or in a Group, so that no waiter takes a dead goroutine's result for good. The
// goroutines of timers and libraries are covered by Redirections.
//
// Nothing is contained before Handle is called. So a panic ends ringoctl or a test as it ends any program.
//
// Imports allowed: none.
package panics
