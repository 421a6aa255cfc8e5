package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	"ringo/hv/hvtest"
)

// testInterruptRates checks interrupt coalescing and halt polling. It needs two
// CPUs whose clocks count instructions.
func testInterruptRates(*rand.Rand, int) error {
	h, err := host()
	if err != nil {
		return err
	}
	for _, c := range []struct {
		hvtest.Interrupts
		maxExits uint64
		polls    bool
	}{
		{hvtest.Interrupts{Count: 1000, Gap: 10 * time.Microsecond}, 300, false},
		{hvtest.Interrupts{Count: 200, Gap: 40 * time.Microsecond, Halts: true}, 20, true},
		{hvtest.Interrupts{Count: 30, Gap: 300 * time.Microsecond, Halts: true}, 20, false},
	} {
		exits, polled, err := c.Measure(h.Backend, hvtest.Env{Frames: h.Frames, TSC: h.TSC, TSCHz: h.TSCHz})
		if err != nil {
			return err
		}
		share := float64(polled) / float64(h.TSCHz) / (c.Gap.Seconds() * float64(c.Count))
		fmt.Printf("  %+v: %d exits, polled for %.2f of the time\n", c.Interrupts, exits, share)
		if exits > c.maxExits || share > 0.1 != c.polls {
			return fmt.Errorf("want at most %d exits, and polling: %v", c.maxExits, c.polls)
		}
	}
	return nil
}
