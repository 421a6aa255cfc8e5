// Package tier tells a test which make target runs it (docs/internals/testing.md).
//
//	make test       RINGO_QUICK=1   few seeds, and each subsystem once in an emulator
//	make test-all                   every test; plain "go test" is this tier too
//	make soak       RINGO_SOAK set  many seeds and rounds, and the rare configurations
//
// Imports allowed: none.
package tier
