// Package e1000e is Intel's 82574L Gigabit Ethernet controller, on a port of the switch.
//
// Frames are copied in both directions. One that is received goes into the guest's buffers in the
// sender's call if they are there and present, and else waits in a backlog. Segmentation is left to
// the link. An address that is not RAM stops the NIC until the driver resets it.
//
// Locks, in their order: NIC.turn, which only threads of this guest take, to transmit or to fault
// memory in; NIC.mu for the registers and the backlog. Senders take mu, so it is held for one
// register or one frame at a time, and under it nobody faults memory in or sends.
//
// Imports allowed: devices, devices/backlog, devices/nicio, devices/pci, memory, network/ether,
// network/offload, network/packet, snapshot.
//
// Source: Intel 82574 GbE Controller Family Datasheet, chapters 6 "Non-Volatile Memory (NVM) Map",
// 7 "Inline Functions" and 10 "Driver Programing Interface".
package e1000e
