package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
)

// manyCPUs counts the instructions of the nucleus' frame allocator and wake-up paths with 2 and with 64 CPUs.
func (l *lab) manyCPUs(ctx context.Context) (rows []Row) {
	// The scheduler compares a guest with others only after a sleep of 250 µs.
	sleeper := tiny.Bench(tiny.BenchOptions{Iterations: 200, Port: portCounter, MMIO: mmioIOAPIC, TimerCount: 300_000})
	for _, cpus := range []int{2, 64} {
		rename := func(name string) string { return fmt.Sprintf("%s, %d CPUs", name, cpus) }
		console, failure := l.run(ctx, qemutests.Case{
			Name: fmt.Sprint("bench-paths-", cpus), About: "ticks of frames and wake-ups", Timeout: 5 * time.Minute, SMP: cpus,
			Image: "ringo-test", Append: "seed=1 test=path-costs", Script: qemutests.Expect("verdict: PASS"), Exit: qemutests.Killed,
		})
		host := pickRows(console, failure, []string{"frame", "thread-wake-up"}, rename)
		run := exitsRun(fmt.Sprint("bench-halts-", cpus), "", portCounter)
		run.SMP, run.Timeout, run.Files["guest"] = cpus, 5*time.Minute, qemutests.Source{Bytes: func() []byte { return sleeper }}
		console, failure = l.run(ctx, run)
		rows = slices.Concat(rows, host, pickRows(console, failure, []string{"hlt-deadline-x2apic"}, rename))
	}
	return rows
}
