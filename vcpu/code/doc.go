// Package code lets the loop in the nucleus use a decoded instruction again. A
// processor that leaves a guest does not always say which instruction did it, or
// how long it is. Go decodes the instruction once (Fetcher) and leaves it with
// what its decoding rests on (Entry); the loop takes it only after it has proved
// that the processor would fetch the same bytes.
//
// Imports allowed: memory, x86, x86/insn.
package code
