// Package sim simulates a cluster in one goroutine: nodes with the real cluster/core, and a
// network, disks and clocks that fail according to a seed. Hours pass in seconds, and a seed
// repeats a run exactly.
//
// After each event it checks the invariants: no VM runs on two nodes, epochs only rise, no
// committed entry is lost. When the faults are over, every VM has to run again in time.
package sim
