// Package hv runs virtual machines: their lifecycle, one goroutine per vCPU that handles the exits which need Go,
// snapshots, and both ends of a live migration.
//
// A VM knows its host only through Host, and its processor only through the contract in vcpu, so that all of it
// builds and tests on plain Linux with the fake backend of hv/hvtest.
//
// A VM is a definition and a state; while it is powered on it has a board, with memory, vCPUs (cpu) and devices. The
// files by topic:
//   - lifecycle: vm, control, operation_lock, life, power, reset, end, gate;
//   - building a board: machine, devices, device_list, board, files, budget;
//   - exits: loop, exits, stage2, msr, interrupt, hypercall;
//   - nested virtualization: nested, nested_offer;
//   - snapshots: snapshot*, which connect a board to hv/state;
//   - pre-copy: precopy, copy* and sweep;
//   - live migration: migration_source, migration_destination, traits for the precheck, and for post-copy remainder
//     on the source and missing on the destination;
//   - fault tolerance: primary, checkpoint, output.
//
// Other packages do the rest: machine describes the machine versions, makes their devices and loads the kernel;
// hv/cpuid defines the guest's CPUID, hv/msr which model-specific registers exist; hv/emulate finishes instructions
// in Go, and hv/state encodes snapshots.
//
// # Migration
//
// This package copies a VM. Package hv/migrate has the protocol, and decides who runs the VM afterwards. The steps:
//  1. StartMigration starts dirty logging of memory and disks. ReceiveMigration makes an empty, paused board on the
//     destination.
//  2. MigrationSource.Copy sends everything once, and then what was dirtied since. Throttle slows a guest that
//     dirties memory too fast.
//  3. Freeze pauses the VM. A last Copy and State follow.
//  4. MigrationDestination.Activate runs the VM there, and MigrationSource.Commit powers it off here. Or Cancel frees
//     the destination, and Abort resumes the source.
//
// A snapshot of a running VM takes the same steps and ends with Abort. A Primary uses the same preCopy to seed a
// secondary, and then sends checkpoints.
//
// The invariants:
//   - VM.moving is set on a frozen source and on a destination before Activate. Such a VM can be powered off, but
//     nothing except the migration can resume it.
//   - Copy takes no operation lock, so a slow peer never blocks a power-off. A preCopy therefore holds its board, and
//     every later step checks that the VM still has that board.
//   - After a post-copy migration has committed, Abort refuses to resume the source.
//   - The destination trusts nothing that it receives: every address, disk index and section is checked.
//
// Locks, outermost first: VM.ctl, the operation lock, is held for a whole operation; VM.mu guards the state and the
// board pointer for readers that must not wait. preCopy.mu keeps a power-off from ending the dirty log during a
// harvest.
//
// Imports allowed: internal/locked, internal/panics, internal/usbdev, internal/wait, boot, boot/layout, devices, devices/clock, devices/diskerror, devices/dma, devices/hyperv, devices/lapic, devices/tpm,
// devices/vga, devices/virtio/balloon, devices/virtio/serial, devices/virtio/vsock, hv/cpuid, hv/emulate, hv/msr,
// hv/state, vcpu, vcpu/apic, machine, machine/diskboot, machine/nvram, machine/output, memory, memory/budget,
// snapshot, storage/block, x86, x86/insn.
//
// Sources: Intel SDM volume 3A chapter 10 "Multiple-Processor Management"
// (INIT and start-up IPI), volume 3A chapter 6 "Interrupt and Exception
// Handling"; AMD APM volume 2 chapter 15 "Secure Virtual Machine".
package hv
