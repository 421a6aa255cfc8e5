// Package hv runs virtual machines: their lifecycle, one goroutine per vCPU that
// handles the exits which need Go, snapshots, and both ends of a live migration.
//
// A VM knows its host only through Host, and its processor only through the
// contract in vcpu, so that all of it builds and tests on plain Linux with
// the fake backend of hv/hvtest.
//
// A VM is a definition and a state; while it is powered on it has a board, with
// memory, vCPUs (cpu) and devices. The files by topic:
//   - lifecycle: vm, control, operation_lock, life, power, reset, end, gate;
//   - building a board: machine, devices, device_list, board, files, budget;
//   - exits: loop, exits, stage2, msr, interrupt, hypercall;
//   - snapshots: snapshot*, which connect a board to hv/state;
//   - live migration: depart, copy* and sweep on the source, arrive on the
//     destination, traits for the precheck;
//   - fault tolerance: primary, checkpoint, output.
//
// Other packages do the rest: machine describes the machine versions, makes their
// devices and loads the kernel; hv/cpuid defines the guest's CPUID, hv/msr which
// model-specific registers exist; hv/emulate finishes instructions in Go, and
// hv/state encodes snapshots.
//
// Locks, outermost first: VM.ctl, the operation lock, is held for a whole operation;
// VM.mu guards the state and the board pointer for readers that must not wait.
//
// Imports allowed: internal/usbdev, internal/wait, boot, boot/layout, devices, devices/clock, devices/dma, devices/hyperv, devices/lapic, devices/tpm,
// devices/vga, devices/virtio/balloon, devices/virtio/serial, devices/virtio/vsock, hv/cpuid, hv/emulate, hv/msr,
// hv/state, vcpu, vcpu/apic, machine, machine/diskboot, machine/nvram, machine/output, memory, memory/budget,
// snapshot, storage/block, x86, x86/insn.
//
// Sources: Intel SDM volume 3A chapter 10 "Multiple-Processor Management"
// (INIT and start-up IPI), volume 3A chapter 6 "Interrupt and Exception
// Handling"; AMD APM volume 2 chapter 15 "Secure Virtual Machine".
package hv
