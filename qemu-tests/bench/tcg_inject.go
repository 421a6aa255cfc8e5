package main

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"

	qemutests "ringo/qemu-tests"
)

// QEMU's VMRUN leaves the vector of an injected interrupt in exception_index, and may then deliver it twice
// (docs/internals/decisions/0004). Ringo avoids that. KVM cannot, and its guests deadlock before an application
// has run. So the peer gets a copy of the emulator without that one store, which changes no instruction count.
var (
	// In Debian 12's build: MOVZX ESI, R12B; MOV [RBX+error_code], R13D; then MOV [RBX+exception_index], ESI.
	beforeStore = "\x41\x0f\xb6\xf4\x44\x89\xab\x80\x33\x00\x00"
	staleStore  = []byte(beforeStore + "\x89\xb3\x54\xef\xff\xff")
	noStore     = []byte(beforeStore + "\x90\x90\x90\x90\x90\x90")
)

// patchedQEMU writes that copy into a folder, and returns its path.
func patchedQEMU(folder string) (string, error) {
	installed, err := exec.LookPath(qemutests.QEMU)
	if err != nil {
		return "", err
	}
	program, err := os.ReadFile(installed)
	if err != nil {
		return "", err
	}
	if bytes.Count(program, staleStore) != 1 {
		return "", errors.New("this build of QEMU is not known, so KVM's guests may hang")
	}
	patched := filepath.Join(folder, "bin", qemutests.QEMU)
	return patched, errors.Join(
		os.Mkdir(filepath.Dir(patched), 0o755), os.WriteFile(patched, bytes.Replace(program, staleStore, noStore, 1), 0o755),
		// It looks for its modules and firmware beside its own folder.
		os.Symlink("/usr/lib", filepath.Join(folder, "lib")), os.Symlink("/usr/share", filepath.Join(folder, "share")))
}
