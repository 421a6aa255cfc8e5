// Package pooltest runs the cluster pools of several nodes in one process, without Raft, for tests
// and benchmarks. It works in real time and under testing/synctest.
//
// A Cluster has a Log and a Network in memory. Its LUNs are any block.Registry; Storage offers LUNs
// that model a target by SPC-4, with delays, a volatile cache and faults.
//
// Imports allowed: internal/release, internal/wait, storage/clusterpool/unlock, testkit/memnet, memory/budget, storage/block, storage/catalog, storage/clusterpool, storage/clusterpool/route.
package pooltest
