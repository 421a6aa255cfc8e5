package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/background"
	"ringo/nucleus"
	"ringo/qemu-tests/tiny"
)

// testBackground runs more busy background goroutines than there are Ps, on one
// CPU. It runs them alone, and beside a busy guest.
func testBackground(*rand.Rand, int) error {
	const workers, period = 8, 60 * time.Millisecond
	background.Install(nucleus.SetBackground)
	var stop atomic.Bool
	var work atomic.Uint64
	var started, running sync.WaitGroup
	defer running.Wait()
	defer stop.Store(true)
	for range workers {
		started.Add(1)
		running.Go(func() {
			defer background.Enter()()
			for started.Done(); !stop.Load(); {
				work.Add(1)
			}
		})
	}
	started.Wait()
	rate := func() float64 {
		before, start := work.Load(), nucleus.TSC()
		time.Sleep(period)
		return float64(work.Load()-before) / float64(nucleus.TSC()-start)
	}
	alone := rate()
	vms, end, err := startVMs(1, 1, equal, tiny.Spin())
	if err != nil {
		return err
	}
	defer end()
	time.Sleep(10 * time.Millisecond)
	before, start := ticksOf(vms)[0], nucleus.TSC()
	own := rate() / alone
	guest := float64(ticksOf(vms)[0]-before) / float64(nucleus.TSC()-start)
	fmt.Printf("  the guest has %.2f of the CPU, background work %.2f\n", guest, own)
	if guest < 0.8 || own < 0.08 {
		return errors.New("want seven eighths and one")
	}
	late, err := wakeUps(200)
	if err != nil {
		return err
	}
	return report("wake-up beside both", late, 300*time.Microsecond, time.Millisecond)
}
