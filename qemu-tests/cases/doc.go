// Package cases holds the tests on emulated machines. Cases lists those that a qemutests.Case
// describes; the others are test functions.
//
// "go test ./qemu-tests/cases" runs all of them, and "make test" those that quickSuite in
// schedule_test.go names. What cannot run here (no emulator, no image) is skipped with its reason.
// With RINGO_REQUIRE_QEMU=1, as make sets it, that is a failure.
package cases
