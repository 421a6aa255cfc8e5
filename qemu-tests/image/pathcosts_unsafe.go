package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"unsafe"

	"gvisor.dev/gvisor/pkg/abi/linux"

	"ringo/nucleus"
)

// testPathCosts prints the ticks of a frame's allocation and release, and of a round trip between two threads
// that sleep on different CPUs.
func testPathCosts(_ *rand.Rand, _ int) error {
	const rounds = 201
	var failure error
	fmt.Printf("bench frame %d\n", medianTicks(rounds, func() {
		if p, err := nucleus.AllocContiguous(4096); err == nil {
			nucleus.FreeContiguous(p, 4096)
		} else {
			failure = err
		}
	}))

	turn := new(atomic.Uint32)
	futex := func(op, value uint32) {
		syscall.RawSyscall6(syscall.SYS_FUTEX, uintptr(unsafe.Pointer(turn)), uintptr(op), uintptr(value), 0, 0, 0)
	}
	give := func(to uint32) {
		turn.Store(to)
		futex(linux.FUTEX_WAKE, 1)
	}
	await := func(me uint32) {
		for turn.Load() != me {
			futex(linux.FUTEX_WAIT, 1-me)
		}
	}
	var started atomic.Bool
	go func() {
		started.Store(true)
		for range rounds {
			await(1)
			give(0)
		}
	}()
	for !started.Load() { // on another thread, since this one does not yield
	}
	fmt.Printf("bench thread-wake-up %d\n", medianTicks(rounds, func() {
		give(1)
		await(0)
	}))
	return failure
}

func medianTicks(rounds int, round func()) uint64 {
	ticks := make([]uint64, rounds)
	for i := range ticks {
		start := nucleus.TSC()
		round()
		ticks[i] = nucleus.TSC() - start
	}
	slices.Sort(ticks)
	return ticks[rounds/2]
}
