// Package vm manages the VMs of one node.
//
// A VM is an hv.VM with the node's policies around it: admission control, restart after a crash or a
// power-off, and the backends of its disks and NICs. lifecycle.go is its state machine. The Manager
// lists the VMs, the Editor changes their definitions, and HA manages those that a cluster owns.
// Live migration, snapshots and clones work through Outgoing, Incoming and Hold; storage live
// migration works through DiskMove, and fault tolerance through Primary and HA.ReceiveStandby.
//
// Locks, outermost first: the config store's, VM.op, VM.mu or Memory.mu, admission control's, Manager.mu.
//
// Sources: ACPI Specification section 4.8.2.2.1 "Power Button".
package vm
