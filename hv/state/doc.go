// Package state is the snapshot encoding of a VM: the header, the vCPUs, guest RAM and RAM disks,
// and the order of their sections in a stream. Devices encode themselves. It also has the table of
// the MSRs that are part of x86.State, whose limits hold for WRMSR and for a restored state alike.
//
// hv calls this package for snapshots and live migration, with the VM paused. A CPU knows the rest
// of its VM only through Board. Whether this host can run a guest with a given Header is decided
// in hv.
//
// Imports allowed: hv/cpuid, hv/msr, vcpu, machine, memory, snapshot, storage/block, x86.
//
// Sources: docs/internals/snapshot.md has the format; Intel SDM volume 1 chapter 13 "Managing
// State Using the XSAVE Feature Set".
package state
