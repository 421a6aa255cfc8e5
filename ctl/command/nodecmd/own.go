package nodecmd

import (
	"fmt"

	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

// showOwnLoad adds the rows that nodes up to release 0.4 have no figures for.
func showOwnLoad(n v1.Node, row func(...any)) {
	use := func(cpu float64, memory uint64) string {
		return fmt.Sprintf("%.1f%% of one CPU, %s", cpu, cli.Size(memory))
	}
	if n.Own.Memory > 0 {
		row("Ringo's own load", use(n.Own.CPU, n.Own.Memory))
	}
	if n.Own.DriverMemory > 0 {
		row("driver VMs' load", use(n.Own.DriverCPU, n.Own.DriverMemory))
	}
	if r := n.CPUReserve; r.Total > 0 {
		row("CPU reservations", fmt.Sprintf("%d%% of one CPU, of %d%% at most", r.Reserved, r.Total))
	}
}
