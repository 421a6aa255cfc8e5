// Package vmxnet3 is VMware's paravirtual NIC in its revision 1, on a port of the switch.
//
// Frames are copied in both directions. One that is received goes into the guest's buffers in the sender's call if they are
// there and present, and else waits in a backlog. All frames go to the first receive queue. Segmentation is left to the
// link. An address that is not RAM stops the NIC until the driver resets it.
//
// Locks, in their order: NIC.turn, which only threads of this guest take, to transmit, to carry out a command or to fault
// memory in; NIC.mu for the state and the backlog. Senders take mu, so under it nobody faults memory in or sends.
//
// Imports allowed: devices, devices/backlog, devices/nicio, devices/pci, internal/locked, memory, network/ether,
// network/packet, snapshot.
//
// Sources: VMware publishes no specification. The interface follows Linux's drivers/net/vmxnet3/vmxnet3_defs.h and
// upt1_defs.h, and what its driver expects.
package vmxnet3
