package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"ringo/devices/clock"
	"ringo/drivers/alarm"
	"ringo/hv"
	"ringo/nucleus"
	"ringo/qemu-tests/tiny"
	. "ringo/x86/asm"
)

// busyTime is how long a guest spins before it gets a cap. As debt, it would stop it for longer.
const busyTime = 2 * time.Second

// testFirstCap gives a cap to a guest that has long been busy without one, twice.
func testFirstCap(*rand.Rand, int) error {
	vms, end, err := startVMs(1, 1, equal, tiny.Spin())
	if err != nil {
		return err
	}
	defer end()
	for _, percent := range []uint32{25, 0, 25, 5, 50, 0} {
		if vms[0].Config().CapPercent == 0 {
			time.Sleep(busyTime)
		}
		cpus := hv.CPUs{Count: 1, Weight: 100, CapPercent: percent}
		err = errors.Join(err, vms[0].SetCPUs(cpus), expectShare(vms[0], fmt.Sprint("cpu-cap ", percent), percent))
	}
	return err
}

// testAutoConverge throttles a busy guest as a live migration does, which then fails.
func testAutoConverge(*rand.Rand, int) error {
	return errors.Join(converge(0, []uint32{50, 10}), converge(40, []uint32{20, 4}))
}

// converge throttles a guest to a half and then to a tenth, and expects the
// shares in want. capPercent is the guest's cap, or 0 for none.
func converge(capPercent uint32, want []uint32) error {
	vms, end, err := startVMs(1, 1, share{weight: 100, cap: capPercent}, tiny.Spin())
	if err != nil {
		return err
	}
	defer end()
	time.Sleep(busyTime)
	d, err := vms[0].StartMigration(nil)
	if err != nil {
		return err
	}
	for i, speed := range []uint32{50, 10} {
		err = errors.Join(err, d.Throttle(speed), expectShare(vms[0], fmt.Sprintf("cpu-cap %d, throttled to %d %%", capPercent, speed), want[i]))
	}
	return errors.Join(err, d.Abort(), expectShare(vms[0], fmt.Sprintf("cpu-cap %d, after the migration", capPercent), capPercent))
}

// expectShare checks that a guest gets percent of a CPU in the next 0.2 s; 0 is all of it.
func expectShare(vm *hv.VM, what string, percent uint32) error {
	want := float64(percent)
	if percent == 0 {
		want = 100
	}
	before, start := vm.Stats().GuestTicks, nucleus.TSC()
	time.Sleep(199 * time.Millisecond) // not into the fifth period of the cap
	got := 100 * float64(vm.Stats().GuestTicks-before) / float64(nucleus.TSC()-start)
	fmt.Printf("  %s: %.1f %% of a CPU in the first 0.2 s\n", what, got)
	if got < 0.9*want || got > 1.1*want {
		return fmt.Errorf("%s: %.1f %% of a CPU, want %.0f", what, got, want)
	}
	return nil
}

// fastPIT has the PIT fire as often as it may, and then halts or spins.
func fastPIT(halt bool) []byte {
	return tiny.PVH(func(a *Asm) {
		a.Cli()
		for _, w := range [][2]int64{{0x43, 0x34}, {0x40, 2}, {0x40, 0}} { // channel 0, rate generator, count 2
			a.Mov(AL, Imm(w[1]))
			a.Out(Imm(w[0]), AL)
		}
		a.Label("again")
		if halt {
			a.Hlt()
		}
		a.Jmp("again")
	})
}

// testWholeCap checks that a cap covers all the machine's work for a guest: the
// guest's own time, its exits, its timers, and their scheduling.
func testWholeCap(*rand.Rand, int) error {
	h, err := host()
	if err != nil {
		return err
	}
	timers, err := alarm.New()
	if err != nil {
		return err
	}
	after := func(d time.Duration, f func()) clock.Alarm { return timers.AfterFunc(d, f) }
	h.NewClock = func(onPanic func(any)) hv.Clock { return clock.NewRealOver(after, onPanic) } // as on a node
	h.TimerCost = alarm.DispatchCost
	defer func() { h.NewClock, h.TimerCost = nil, 0 }()
	for _, g := range []struct {
		name   string
		kernel []byte
		busy   bool
	}{
		{"spins", tiny.Spin(), true},
		{"reads a port", portReader(), true},
		{"wakes up all the time", restless(), true},
		{"halts with a fast PIT", fastPIT(true), false},
		{"spins with a fast PIT", fastPIT(false), true},
	} {
		for _, percent := range []uint32{2, 10} {
			err = errors.Join(err, expectWithinCap(g.name, g.kernel, percent, g.busy))
		}
	}
	return err
}

func expectWithinCap(name string, kernel []byte, percent uint32, busy bool) error {
	vms, end, err := startVMs(1, 1, share{weight: 100, cap: percent, memory: 16}, kernel)
	if err != nil {
		return err
	}
	defer end()
	time.Sleep(2 * time.Second) // it pays for its first pages
	idle, guest, start := idleTicks(), vms[0].Stats().GuestTicks, nucleus.TSC()
	time.Sleep(2 * time.Second)
	passed := float64(nucleus.TSC() - start)
	used := 100 * (float64(nucleus.CPUs()) - float64(idleTicks()-idle)/passed)
	ran := 100 * float64(vms[0].Stats().GuestTicks-guest) / passed
	text := fmt.Sprintf("a guest that %s, with cpu-cap %d, uses %.2f %% of a CPU and runs for %.2f %%", name, percent, used, ran)
	fmt.Println(" ", text)
	if used > 1.2*float64(percent) || busy && ran < 0.1*float64(percent) {
		return errors.New(text)
	}
	return nil
}
