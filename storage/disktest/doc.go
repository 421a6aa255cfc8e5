// Package disktest has the tests that every disk must pass: it behaves like an
// array of bytes, whatever requests come, one after the other or at once. It also makes
// disks with files for other tests.
//
// Imports allowed: testkit/tier, storage/block, storage/burst.
package disktest
