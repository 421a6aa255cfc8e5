// Package hyperv is the paravirtual interface of Hyper-V, as far as it spares Windows its
// watchdogs and its emulated timers: the synthetic MSRs, the reference time with its TSC page,
// crash reports, and the synthetic interrupt controller (SynIC) with its timers.
//
// An enlightened interface also has hypercalls for TLB flushes, IPIs and spin waits, and the EOI assist.
// The vCPUs' loops serve the frequent cases (vcpu/loop, vcpu/apic).
//
// The pages that the specification overlays are written into the guest's RAM.
//
// Imports allowed: devices, vcpu, vcpu/apic, memory, snapshot, x86.
//
// Source: Microsoft, Hypervisor Top Level Functional Specification 6.0b, chapters 2 "Feature and
// Interface Discovery", 3 "Hypercall Interface", 11 "Inter-Partition Communication", 12 "Timers",
// and section 4.2 "Partition Crash Enlightenment".
package hyperv
