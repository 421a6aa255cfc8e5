// Command ringo is the hypervisor's image: the only place where the nucleus, a
// vendor's backend, the VMs and the console are wired together.
//
// Options on the kernel command line (docs/reference/boot-options.md): panic=halt|reboot,
// maxcpus=N, smt=on|off, mitigations=auto|no-barrier|off|all, iommu=on|off, attach=yes|no, report (what
// the machine has, while it starts), metrics (lines for programs that measure), and
// settings of the Go runtime such as GODEBUG=... and GOGC=...
package main
