// Package memorytest has Arena, the frame allocator of tests that run on Linux.
//
// Imports allowed: memory.
package memorytest
