// Command image is a test image: the nucleus with tests in the place of the
// hypervisor. The kernel command line says which groups run:
//
//	ringo test=gc,futex seed=17 rounds=3
//
// Each group prints "ok NAME" or "FAIL NAME: why"; at the end comes
// "verdict: PASS" or "verdict: FAIL" and the machine is switched off.
//
// Imports allowed: api/bundle, boot/layout, hv/migrate, devices/clock, drivers/alarm,
// drivers/disks, drivers/dma, drivers/iommu, drivers/nics, drivers/pci, drivers/watchdog, hv,
// hv/cpuid, hv/hvtest, vcpu, machine, network/ether, network/nettest, network/switch, nucleus,
// nucleus/reg, qemu-tests/canary, qemu-tests/stackspeed, qemu-tests/tiny, storage/block,
// storage/ram, svm, vmx, x86, x86/asm, x86/posted.
package main
