// Package disktest has the tests that every disk must pass: it behaves like an
// array of bytes, whatever requests come, one after the other or at once. It also makes
// disks with files for other tests.
//
// Imports allowed: storage/block, internal/tier, and the libraries of tests.
package disktest
