// Package writebench is the benchmark of the write path on disks whose flush takes time. It has only tests, which run
// in simulated time and so count waiting, not computing. docs/reference/benchmarks.md has the results.
//
// Imports allowed: none.
package writebench
