package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"ringo/hv"
	"ringo/nucleus"
	"ringo/qemu-tests/tiny"
)

// greedy are guests that keep the host busy, each in its own way.
var greedy = []struct {
	name   string
	share  share
	kernel func() []byte
}{
	{"reads a port", equal, portReader},
	{"reads a port, with a cap", share{weight: 100, cap: 20}, portReader},
	{"wakes up all the time", share{weight: 100, memory: 16}, restless},
	{"writes to the console", share{weight: 100, memory: 16}, talkative},
}

// restless halts until its timer comes, which is at once.
func restless() []byte {
	return tiny.Long(func(g *tiny.Guest) {
		g.APIC()
		g.Label("again")
		g.Cli()
		g.StartTimer(0x40, 100)
		g.Sti()
		g.Hlt()
		g.Jmp("again")
	})
}

// talkative sends to the serial port without end.
func talkative() []byte {
	return tiny.Long(func(g *tiny.Guest) {
		g.Label("again")
		g.Print("la la la\n")
		g.Jmp("again")
	})
}

// testGreedy lets a guest that computes compete with a guest that keeps the
// host busy. The host's work for a guest must be charged to that guest.
func testGreedy(_ *rand.Rand, rounds int) error {
	var all error
	for _, g := range greedy {
		left, err := besideGreedy(g.share, g.kernel(), rounds)
		if err != nil {
			return err
		}
		want := 0.5
		if g.share.cap != 0 {
			want = 1 - float64(g.share.cap)/100
		}
		fmt.Printf("  beside a guest that %s %.2f of a CPU is left, %.2f are due\n", g.name, left, want)
		if left < 0.9*want {
			all = errors.Join(all, fmt.Errorf("a guest that %s leaves %.2f of a CPU for one that computes, want %.2f", g.name, left, want))
		}
	}
	return all
}

// besideGreedy measures what a greedy guest leaves on each CPU.
func besideGreedy(greedy share, kernel []byte, rounds int) (float64, error) {
	n := nucleus.GuestCPUs()
	computes, end, err := startVMs(n, 1, equal, tiny.Spin())
	if err != nil {
		return 0, err
	}
	defer end()
	busy, endGreedy, err := startVMs(n, 1, greedy, kernel)
	if err != nil {
		return 0, err
	}
	defer endGreedy()
	time.Sleep(50 * time.Millisecond)
	before, start := sumOf(ticksOf(computes)), nucleus.TSC()
	time.Sleep(time.Duration(200*rounds) * time.Millisecond)
	left := float64(sumOf(ticksOf(computes))-before) / float64(nucleus.TSC()-start) / float64(n)
	for _, vm := range busy {
		if vm.State() != hv.StateRunning {
			return 0, fmt.Errorf("a guest that should keep the host busy is %v: %v", vm.State(), vm.Reason())
		}
	}
	return left, nil
}

func sumOf(ticks []uint64) (sum uint64) {
	for _, t := range ticks {
		sum += t
	}
	return sum
}
