// Package native executes instructions on the processor that runs the tests, so
// that the emulator's results and flags can be compared with real ones: single
// arithmetic ones between registers (ALU), and any machine code of programs (Code).
// Nothing but tests imports it.
//
// Imports allowed: none.
package native
