// Package writeloads has the loads by which the benchmarks judge the write path. The same loads run in simulated time,
// in an emulated node, and on Linux.
//
// Imports allowed: none.
package writeloads
