// Package machine is the machine that a guest sees besides its processors and
// its RAM: which devices each machine version has, where they answer, how their
// interrupts are wired, and what firmware leaves in memory before a kernel's
// first instruction.
//
// A machine version is one descriptor in version.go (memory layout, devices, virtio
// features), and never changes under its name. What hv gives a machine is one
// Config, so a machine can be built without a VM around it.
//
// Imports allowed: boot, boot/acpi, boot/layout, boot/smbios, devices, devices/acpipm,
// devices/debugcon, devices/debugexit, devices/i8042, devices/ioapic, devices/kvmclock,
// devices/pci, devices/pic, devices/pit, devices/rtc, devices/uart, devices/virtio,
// devices/virtio/balloon, devices/virtio/blk, devices/virtio/console, devices/virtio/net,
// devices/virtio/rng, devices/virtio/vsock, hv/vcpu, hv/vcpu/apic, memory, memory/budget,
// network/ether, storage/block.
package machine
