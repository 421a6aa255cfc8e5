// Package pagingtest has a memory.Backing for tests, written from the contracts in package memory:
// frames with a limit, a store that does not compress, and swap whose I/O a test completes in any order.
//
// Imports allowed: memory, memory/memorytest.
package pagingtest
