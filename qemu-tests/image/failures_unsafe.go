package main

import (
	"fmt"
	"math/rand/v2"
	"time"
	"unsafe"

	"ringo/nucleus"
	"ringo/x86/posted"
)

// testPanic ends the program by a Go panic in a goroutine. What it prints, and
// that the machine then stops as the command line says, is for the test case to
// check.
func testPanic(_ *rand.Rand, _ int) error {
	go func() { panic("planted in a goroutine") }()
	time.Sleep(10 * time.Second)
	return fmt.Errorf("the machine goes on after a panic")
}

// testWarmPanic panics once, and expects the next start to find the report.
func testWarmPanic(r *rand.Rand, rounds int) error {
	if report, _, ok := nucleus.LastStart(); ok && report != "" {
		return testGC(r, rounds)
	}
	nucleus.RestartWarmAfterExit(true)
	return testPanic(r, rounds)
}

// testFault makes the nucleus itself fault, through a call with a pointer to
// nothing.
func testFault(_ *rand.Rand, _ int) error {
	nowhere := uintptr(0x123000)
	nucleus.NotifyFromGo(*(**posted.Descriptor)(unsafe.Pointer(&nowhere)))
	return fmt.Errorf("the nucleus goes on after a page fault of its own")
}
