package main

import (
	"time"

	"ringo/nucleus"
)

// ownUse is node.Host.OwnUse. Ringo's time is whatever a CPU spends neither idle nor for a guest. The time of host
// threads would be too much, since quick entries run guests on them, and would lack the interrupts.
func ownUse() (cpu time.Duration, memory uint64) {
	var ticks uint64
	for n := range nucleus.CPUs() {
		s, all := nucleus.StatsOf(n), nucleus.SinceEntry()
		ticks += all - min(all, s.Idle+s.Guest)
	}
	return time.Duration(float64(ticks) / float64(nucleus.TSCFrequency()) * float64(time.Second)), nucleus.Memory().Heap
}
