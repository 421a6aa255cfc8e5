package main

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/metrics"
	"time"

	"ringo/nucleus"
	"ringo/qemu-tests/tiny"
)

// testCollector collects while guests compute on every CPU that runs any, and wants one mark worker at a time.
func testCollector(_ *rand.Rand, rounds int) error {
	type node struct{ left, right *node }
	var tree func(depth int) *node
	tree = func(depth int) *node {
		if depth == 0 {
			return nil
		}
		return &node{tree(depth - 1), tree(depth - 1)}
	}
	live := tree(19)
	_, end, err := startVMs(nucleus.GuestCPUs(), 1, equal, tiny.Spin())
	if err != nil {
		return err
	}
	defer end()
	time.Sleep(20 * time.Millisecond)
	runtime.GC()
	before, start := markSeconds(), time.Now()
	for range 3 * rounds {
		runtime.GC()
	}
	workers := (markSeconds() - before) / time.Since(start).Seconds()
	runtime.KeepAlive(live)
	fmt.Printf("  %.2f mark workers at a time, beside %d guests\n", workers, nucleus.GuestCPUs())
	if workers > 1.2 {
		return fmt.Errorf("%.2f mark workers at a time, want 1", workers)
	}
	return nil
}

func markSeconds() float64 {
	s := []metrics.Sample{{Name: "/cpu/classes/gc/mark/dedicated:cpu-seconds"}, {Name: "/cpu/classes/gc/mark/idle:cpu-seconds"}}
	metrics.Read(s)
	return s[0].Value.Float64() + s[1].Value.Float64()
}
