// Package sitebench is the benchmark of a whole site: nodes with their servers, in simulated time. It reports CPU time
// and simulated time apart. docs/reference/benchmarks.md has the method and the results.
//
// It has only tests.
package sitebench
