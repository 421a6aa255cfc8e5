package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	"ringo/hv"
	"ringo/qemu-tests/tiny"
	"ringo/vcpu"
)

// testBystander lets a guest compute beside one that sleeps and wakes up all the
// time, each on a CPU of its own, and wants the first to be left alone: a guest
// that wakes up and finds a free CPU is nobody else's business.
func testBystander(_ *rand.Rand, rounds int) error {
	busy, endBusy, err := startVMs(1, 1, equal, tiny.Spin())
	if err != nil {
		return err
	}
	defer endBusy()
	time.Sleep(100 * time.Millisecond)
	exits := func() uint64 {
		s := busy[0].Stats()
		return s.Exits[vcpu.KindExtInt]
	}
	before := exits()
	wakes := 2000 * rounds
	sleeper, endSleeper, err := startVMs(1, 1, share{weight: 100, memory: 16}, tiny.TickCheck(wakes/2))
	if err != nil {
		return err
	}
	defer endSleeper()
	for sleeper[0].State() == hv.StateRunning {
		time.Sleep(50 * time.Millisecond)
	}
	if err := endedWell(sleeper[0]); err != nil {
		return err
	}
	disturbed := exits() - before
	fmt.Printf("  %d interruptions of a guest that computes while another woke up %d times\n", disturbed, wakes)
	if disturbed > uint64(wakes/4) {
		return fmt.Errorf("a guest that wakes up interrupts the others")
	}
	return nil
}
