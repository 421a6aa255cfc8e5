//go:build linux

package iscsitest

import "ringo/testkit/targettest"

// ErrNoLIO says that QEMU, the kernel or the RAM disk of the LIO VM is missing.
var ErrNoLIO = targettest.ErrNoVM

// LIO is the Linux kernel's iSCSI target in an emulated machine.
type LIO = targettest.VM

// StartLIO boots the VM from the files in a build folder, and keeps its console in dir.
func StartLIO(build, dir string) (*LIO, error) {
	return targettest.StartVM(build, dir, "vmlinuz-cloud", "lio", 3260)
}
