// Package deterministic runs a test so that it does the same every time.
//
// testing/synctest fixes the clock, but Go still chooses at random among the ready cases of a
// select, among timers that are due together and the order of a map, and it preempts goroutines
// by real time. Build compiles a package's tests with an overlay that takes these choices out of
// a copy of a few runtime files, and Run starts them on one processor without garbage collection.
// Only that test binary is affected; the installed Go is not changed.
//
// The test must run in a synctest bubble, make no system call that waits, and fix crypto/rand
// with testing/cryptotest.
//
// Imports allowed: none.
package deterministic
