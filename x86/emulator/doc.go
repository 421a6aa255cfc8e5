// Package emulator reports whether an emulator stands in for the processor, by what it
// says of itself. Who has a way around a fault of one asks here, once.
//
// Imports allowed: none.
//
// docs/internals/emulators.md lists the faults.
package emulator
