// Package kvmclock is the paravirtual clock that KVM defines: the guest gives
// the address of a structure for each vCPU, from which it computes the time as
// a linear function of its TSC, without an exit.
//
// All vCPUs get the same line, so that the time agrees between them and the
// structures are marked stable. While the VM is paused the time stands still:
// the line ends with the guest's TSC at Pause, and Resume draws one that goes on
// from there, or after CatchUp from where it would be. A guest never reads less than
// it has read before.
//
// Pair is the hypercall by which ptp_kvm of Linux compares its time with the host's.
//
// Imports allowed: devices, vcpu, memory, snapshot, x86.
//
// Source: Linux documentation, "KVM-specific MSRs" (MSR_KVM_WALL_CLOCK_NEW,
// MSR_KVM_SYSTEM_TIME_NEW) and "Linux KVM Hypercall" (KVM_HC_CLOCK_PAIRING).
package kvmclock
