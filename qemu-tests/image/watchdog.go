package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"

	"ringo/drivers/pci"
	"ringo/drivers/watchdog"
	"ringo/nucleus"
)

// watchdogTime is its limit here. The proof that the machine works takes a tenth of a
// second where QEMU has an eighth of a processor.
const watchdogTime = 5 * time.Second

// spinForever is a loop in which Go's scheduler cannot stop a goroutine. In the nucleus it
// lets no interrupt in.
func spinForever()

// testWatchdog works for several times the limit, with every CPU busy again and again, and then has the
// machine stand still as stand= says: a CPU that serves no interrupts, a goroutine that
// never stops for others, or a panic, after which the machine halts on purpose. The start
// that the watchdog causes ends the test.
func testWatchdog(_ *rand.Rand, _ int) error {
	m := pci.Host()
	w, err := watchdog.Open(m, pci.Scan(m))
	if err != nil {
		return err
	}
	if w.Fired {
		_, log, _ := nucleus.LastStart()
		fmt.Printf("the watchdog %s has reset the machine; its log: %q\n", w.Name, log)
		return nil
	}
	if err := w.Start(watchdogTime); err != nil {
		return err
	}
	go w.Guard(context.Background(), watchdogTime, watchdog.Host(), func(s string) { fmt.Println(s) })
	for end := time.Now().Add(3 * watchdogTime); time.Now().Before(end); {
		work()
		time.Sleep(100 * time.Millisecond) // others use this machine too
	}
	fmt.Printf("the machine has worked for %v\n", 3*watchdogTime)
	nucleus.KeepLog("the last words")
	switch how := options()["stand"]; how {
	case "cpu":
		nucleus.OnCPU(spinForever, uint32(nucleus.CPUs()-1))
	case "go":
		go spinForever()
		time.Sleep(time.Second)
		runtime.GC() // which cannot stop that goroutine
	case "halt":
		panic("planted")
	default:
		return fmt.Errorf("stand=%s: it takes cpu, go or halt", how)
	}
	time.Sleep(10 * watchdogTime)
	return errors.New("a machine that stands still is not reset")
}

// work keeps every CPU busy for a moment, and makes garbage.
func work() {
	var left atomic.Int32
	for range 2 * runtime.NumCPU() {
		left.Add(1)
		go func() {
			defer left.Add(-1)
			for range 1000 {
				garbage.Store(new([1 << 10]byte))
			}
		}()
	}
	for left.Load() != 0 {
		runtime.Gosched()
	}
}

var garbage atomic.Pointer[[1 << 10]byte]
