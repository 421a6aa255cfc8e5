// Package loop is what the run loops of the backends do in the nucleus without
// their processor: take what other CPUs asked of a vCPU, fire its timer, and
// answer the CPUID leaves and MSRs whose whole state is in the vcpu.Area.
//
// Everything here obeys the rules of the fast path: top-level functions over
// integers and pointers into memory outside the Go heap; no allocation, map,
// interface, defer, closure, string or stored pointer.
//
// Imports allowed: memory, vcpu, vcpu/apic, x86, x86/insn.
//
// Sources: Intel SDM volume 2A, CPUID; volume 3A, sections 9.4
// "Multiple-Processor (MP) Initialization" and 11.12 "Extended XAPIC (x2APIC)".
package loop
