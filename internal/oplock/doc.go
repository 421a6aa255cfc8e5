// Package oplock has the mutex for operations that wait for a disk or a peer while they hold
// it. A goroutine that waits for a sync.Mutex keeps the clock of testing/synctest from
// advancing, so its holder would never time out there.
//
// Imports allowed: none.
package oplock
