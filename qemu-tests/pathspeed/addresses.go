package pathspeed

import "fmt"

// Where the targets listen, on the machine that runs the benchmark.
const (
	TargetAddress = "10.0.9.100"
	ISCSIPort     = "3260"
	NVMePort      = "4420"
	TCPPort       = "5001" // of ServeTCP
)

// Address returns the IP address of an emulated machine. Machines are numbered
// from 1, and are all in one /24.
func Address(machine int) string { return fmt.Sprint("10.0.9.", machine) }

// Initiator is the name of a machine at a target. kind is iqn or nqn.
func Initiator(kind, address string) string { return kind + ".2026-01.local.ringo:" + address }
