// Package machine is the machine that a guest sees besides its processors and
// its RAM: which devices each machine version has, where they answer, how their
// interrupts are wired, and what firmware leaves in memory before a kernel's
// first instruction.
//
// A machine version is one descriptor in version.go (memory layout, devices, virtio
// features), and never changes under its name. What hv gives a machine is one
// Config, so a machine can be built without a VM around it.
//
// Imports allowed: devices, boot, hv/vcpu, memory, storage/block,
// network/ether, x86.
package machine
