// Package nospec bounds what the processor can read after it has mispredicted a bounds check (Spectre variant 1). It is
// for the paths on which the compiler's masking of every index costs too much.
//
// Imports allowed: none.
package nospec
