// Package writebench is the benchmark of the write path on disks whose flush takes time. Its tests run
// in simulated time and so count waiting, not computing. docs/reference/benchmarks.md has the results.
//
// Imports allowed: storage/block, testkit/writeloads.
package writebench
