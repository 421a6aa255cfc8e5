package main

import (
	"time"

	"ringo/nucleus"
	"ringo/x86/nested"
)

// whySpared is the banner's line where not every CPU runs guests (nucleus/tcg.go).
const whySpared = "              the first CPU runs no VMs, because of a fault of QEMU's emulator\n"

// driverSilence returns how long a driver VM may miss its heartbeats; 0 is the default. On a busy PC, one
// of QEMU's emulated processors can stall for seconds while the others and the clock go on.
func driverSilence() time.Duration {
	if h, _ := nucleus.Hypervisor(); h == nested.TCG {
		return 20 * time.Second
	}
	return 0
}

// checkpointTimeout returns the silence after which the nodes of a fault-tolerant VM suspect each other; 0 is
// the default. Emulators stall for longer than that. It is shorter than a lease.
func checkpointTimeout() time.Duration {
	if h, _ := nucleus.Hypervisor(); h == nested.TCG || nucleus.InBochs() {
		return 2 * time.Second
	}
	return 0
}
