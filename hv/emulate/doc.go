// Package emulate finishes in Go the guest instructions that the processor left unfinished at an
// exit: MMIO accesses, string port I/O, moves to control registers, intercepted instructions, and
// the instructions that only the other vendor's processors have.
//
// Each vCPU has one Emulator, which the vCPU loop of hv calls. It knows the vCPU only by Config
// and never ends a VM itself: it completes the exit, injects an exception, or returns an error.
//
// The files by topic:
//   - emulator: the type, its Config, and injection of exceptions;
//   - transfer, code: the fast path for a plain MOV to or from a device;
//   - exits, machine, control_registers, pdpte: the general path through x86/insn;
//   - nested: the guest of a hypervisor in the VM;
//   - foreign, fastcall: SYSCALL, SYSENTER and hypercalls after a cross-vendor migration.
//
// Imports allowed: devices, devices/lapic, hv/cpuid, vcpu, vcpu/apic, memory, x86, x86/insn.
//
// Sources: Intel SDM volume 2 "Instruction Set Reference"; AMD APM volume 3 "General-Purpose and
// System Instructions".
package emulate
