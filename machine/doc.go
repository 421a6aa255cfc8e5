// Package machine builds the hardware that a guest sees besides its processors and its RAM: the
// devices of each machine version, their addresses and their interrupt wiring. It boots the guest
// by firmware, or by a kernel that the host loads.
//
// A machine version is one descriptor in version.go (memory layout, devices, virtio features), and
// never changes once released. A machine depends only on its Config, so it can be built without a VM.
//
// Imports allowed: boot, boot/acpi, boot/firmware, boot/firmware/pvscsirom, boot/firmware/varstore, boot/layout,
// boot/smbios, devices,
// devices/acpigpe, devices/acpipm, devices/ahci, devices/backlog, devices/debugcon,
// devices/debugexit, devices/diskerror, devices/diskio, devices/dma, devices/e1000e, devices/flash, devices/fwcfg,
// devices/hpet, devices/hyperv, devices/i8042, devices/ioapic, devices/kvmclock, devices/nvme,
// devices/passthrough, devices/pci, devices/pic, devices/pit, devices/rtc, devices/tpm, devices/uart, devices/vga, devices/virtio,
// devices/virtio/balloon, devices/virtio/blk, devices/virtio/console, devices/virtio/mem,
// devices/virtio/net, devices/virtio/rng, devices/virtio/serial, devices/virtio/vsock,
// devices/nicio, devices/pvscsi, devices/scsi, devices/virtio/scsihost, devices/vmxnet3,
// devices/scsiring, devices/vmgenid, devices/watchdog, devices/xhci, internal/passthrough, internal/scsiring, internal/usbdev, vcpu, vcpu/apic,
// machine/diskboot, machine/nvram, machine/output, memory, memory/budget, network/ether, storage/block, x86.
package machine
