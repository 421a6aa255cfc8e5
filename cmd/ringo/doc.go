// Command ringo is the hypervisor's image: the only place where the nucleus, a
// vendor's backend, the VMs and the console are wired together.
//
// Options on the kernel command line (docs/internals/boot.md): panic=halt|reboot,
// maxcpus=N, smt=on|off, mitigations=auto|no-barrier|off|all, iommu=on|off, attach=yes|no, report (what
// the machine has, while it starts), metrics (lines for programs that measure), and
// settings of the Go runtime such as GODEBUG=... and GOGC=...
//
// Imports allowed: frontend/adopt, api/bundle, frontend/console, config/imagecheck, api/keys, frontend/server, api/v1, frontend/web,
// boot/firmware, cluster/member, control, devices/clock, drivers/alarm, drivers/disks,
// drivers/inventory, drivers/iommu, drivers/nics, drivers/pci, drivers/ps2, drivers/screen,
// drivers/uart, drivers/usb, drivers/usb/hid, drivers/usb/xhci, drivers/watchdog, hv, vcpu,
// internal/wait, network/ether, node, node/admission, node/install, node/log, node/network, node/overcommit,
// node/storage/hostdisk, node/vm, nucleus, nucleus/reg, storage/medium, svm, vmx, x86/cper, x86/microcode.
package main
