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

// checkpointTimeout returns how long a node of a fault-tolerant VM may be
// silent before the other node suspects it. 0 selects the default. Emulators
// stall for longer than the default, so they get a longer time, which is still
// shorter than a lease.
func checkpointTimeout() time.Duration {
	if h, _ := nucleus.Hypervisor(); h == nested.TCG || nucleus.InBochs() {
		return 2 * time.Second
	}
	return 0
}
