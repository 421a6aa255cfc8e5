package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"ringo/nucleus"
)

// group is one test that runs at CPL0.
type group struct {
	name string
	run  func(r *rand.Rand, rounds int) error
}

var groups = []group{
	{"leave-tsc", testLeaveTSC},
	{"gc", testGC},
	{"preempt", testPreempt},
	{"syscalls", testSyscalls},
	{"futex", testFutex},
	{"timer", testTimer},
	{"clone", testClone},
	{"faults", testFaults},
	{"stack", testStack},
	{"memory", testMemory},
	{"canary", testCanary},
	{"random", testRandom},
	{"clock", testClock},
	{"latency", testLatency},
	{"pauses", testPauses},
	{"background", testBackground},
	{"interrupt-rates", testInterruptRates},
	{"collector", testCollector},
	{"path-costs", testPathCosts},
	{"ports", testPorts},
	{"sleeper", testSleeper},
	{"shares", testShares},
	{"weights", testWeights},
	{"greedy", testGreedy},
	{"capped", testCapped},
	{"first-cap", testFirstCap},
	{"auto-converge", testAutoConverge},
	{"whole-cap", testWholeCap},
	{"button", testButton},
	{"idle", testIdle},
	{"bystander", testBystander},
	{"conformance", testConformance},
	{"pokes", testPokes},
	{"fpu", testFPU},
	{"broken", testBroken},
	{"hostile", testHostile},
	{"wander", testWander},
	{"hybrid", testHybrid},
	{"boots", testBoots},
	{"save", testSave},
	{"continue", testContinue},
	{"pci", testPCI},
	{"pci-remap", testRemap},
	{"assign", testAssign},
	{"disks", testDisks},
	{"disk-errors", testDiskErrors},
	{"disk-speed", testDiskSpeed},
	{"nics", testNICs},
	{"nic-speed", testNICSpeed},
	{"machine-check", testMachineCheck},
	{"errors", testErrors},
	{"counters", testCounters},
	{"migration", testMigration},
	{"fault-tolerance", testFaultTolerance},
	{"nested", testNested},
	{"inner", testInner},
	{"stack-speed", testStackSpeed},
	{"text", testText},
	{"watchdog", testWatchdog},
	{"panic", testPanic},
	{"warm-panic", testWarmPanic},
	{"fault", testFault},
}

// byName groups run only when they are named: they need virtualization and a
// quiet machine, or they end it.
var byName = map[string]bool{
	"capped": true, "first-cap": true, "auto-converge": true, "whole-cap": true, "collector": true, "path-costs": true, "button": true, "hybrid": true, "assign": true, "pci-remap": true, "nested": true, "inner": true, "fault-tolerance": true,
	"background": true, "interrupt-rates": true, "latency": true, "pauses": true, "ports": true, "sleeper": true, "shares": true, "weights": true, "greedy": true, "idle": true, "bystander": true,
	"conformance": true, "pokes": true, "fpu": true, "broken": true, "hostile": true, "wander": true, "boots": true, "save": true, "pci": true, "nics": true, "nic-speed": true, "disks": true, "disk-errors": true, "disk-speed": true, "continue": true, "machine-check": true, "errors": true, "counters": true, "leave-tsc": true, "migration": true, "stack-speed": true, "watchdog": true, "panic": true, "warm-panic": true, "fault": true,
}

func main() {
	if nucleus.HandedOver().CanFallBack {
		panic("the image of a live update fails, for the test of the fallback")
	}
	opt := options()
	rounds := number(opt["rounds"], 1)
	seed := uint64(number(opt["seed"], int(nucleus.TSC()&0xffffff)))
	apics := "xAPIC"
	if nucleus.X2APIC() {
		apics = "x2APIC"
	}
	fmt.Printf("test image: %d CPUs, %s, TSC %d MHz, clock %s, seed %d, rounds %d\n", nucleus.CPUs(), apics, nucleus.TSCFrequency()/1_000_000, nucleus.Clock(), seed, rounds)
	failed := 0
	ran := 0
	for _, g := range groups {
		want := opt["test"]
		if all := want == "" || want == "all"; all && byName[g.name] || !all && !contains(want, g.name) {
			continue
		}
		ran++
		start := time.Now()
		err := g.run(rand.New(rand.NewPCG(seed, uint64(ran))), rounds)
		if err != nil {
			failed++
			fmt.Printf("FAIL %s: %v\n", g.name, err)
			continue
		}
		fmt.Printf("ok %s %.2fs\n", g.name, time.Since(start).Seconds())
	}
	verdict := "PASS"
	if failed > 0 || ran == 0 {
		verdict = "FAIL"
	}
	fmt.Printf("%d passed, %d failed\nverdict: %s\n", ran-failed, failed, verdict)
	nucleus.PowerOff()
}

func options() map[string]string {
	opt := map[string]string{}
	for _, w := range os.Args[1:] {
		k, v, _ := strings.Cut(w, "=")
		opt[k] = v
	}
	return opt
}

func number(s string, other int) int {
	if n, err := strconv.Atoi(s); err == nil {
		return n
	}
	return other
}

func contains(list, name string) bool {
	for _, n := range strings.Split(list, ",") {
		if n == name {
			return true
		}
	}
	return false
}
