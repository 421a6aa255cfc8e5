package main

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"

	qemutests "ringo/qemu-tests"
)

// QEMU's VMRUN leaves the vector of an injected interrupt in exception_index,
// and may then deliver it twice (docs/internals/decisions/0004). Ringo works
// around that fault. KVM cannot, and its guests deadlock before an application
// has run. So the application benchmark uses a copy of the emulator without
// that one store. The patch changes no instruction count.
var (
	// In Debian 12's build: MOVZX ESI, R12B; MOV [RBX+error_code], R13D; then MOV [RBX+exception_index], ESI.
	beforeStore = "\x41\x0f\xb6\xf4\x44\x89\xab\x80\x33\x00\x00"
	staleStore  = []byte(beforeStore + "\x89\xb3\x54\xef\xff\xff")
	noStore     = []byte(beforeStore + "\x90\x90\x90\x90\x90\x90")
)

// The latency of QEMU's null disk is in real time. In the patched copy,
// qemu_co_sleep_ns_wakeable uses the emulated clock and the main loop's timers,
// which expire at an exact instruction. Nothing else in these machines calls
// that function.
var (
	// LEA RSI, [RAX+tlg] becomes XOR ESI, ESI; PUSH QEMU_CLOCK_VIRTUAL; POP RDX; MOV EBP, EDX.
	callTimerInit = "\xe8\x61\x47\xff\xff\x89\xef"
	givenClock    = []byte("\x48\x8d\xb0\xe0\x01\x00\x00" + callTimerInit)
	emulatedClock = []byte("\x31\xf6\x6a\x01\x5a\x89\xd5" + callTimerInit)
)

// patchedQEMU writes a patched copy of the installed QEMU into a folder, and
// returns its path.
func patchedQEMU(folder string) (string, error) {
	installed, err := exec.LookPath(qemutests.QEMU)
	if err != nil {
		return "", err
	}
	program, err := os.ReadFile(installed)
	if err != nil {
		return "", err
	}
	if bytes.Count(program, staleStore) != 1 || bytes.Count(program, givenClock) != 1 {
		return "", errors.New("this build of QEMU is not known, so KVM's guests may hang, and disks answer in real time")
	}
	program = bytes.Replace(program, givenClock, emulatedClock, 1)
	patched := filepath.Join(folder, "bin", qemutests.QEMU)
	return patched, errors.Join(
		os.Mkdir(filepath.Dir(patched), 0o755), os.WriteFile(patched, bytes.Replace(program, staleStore, noStore, 1), 0o755),
		// QEMU looks for its modules and firmware beside its own folder.
		os.Symlink("/usr/lib", filepath.Join(folder, "lib")), os.Symlink("/usr/share", filepath.Join(folder, "share")))
}

// patchedNewerQEMU writes a patched copy of the build folder's
// qemutests.NewerQEMU. It removes the stale store, but leaves the clock alone.
func patchedNewerQEMU(build, folder string) (string, error) {
	const before, store = "\x41\x0f\xb6\xf4\x44\x89\xab\xe0\x33\x00\x00", "\x89\xb3\x10\xd7\xff\xff"
	wrapper, err := filepath.Abs(filepath.Join(build, qemutests.NewerQEMU))
	if err != nil {
		return "", err
	}
	from, to := filepath.Join(filepath.Dir(wrapper), "usr"), filepath.Join(folder, "usr")
	program, err := os.ReadFile(filepath.Join(from, "bin", qemutests.QEMU))
	if err != nil {
		return "", err
	}
	if bytes.Count(program, []byte(before+store)) != 1 {
		return "", errors.New("this build of the newer QEMU is not known, so KVM's guests may hang")
	}
	program = bytes.Replace(program, []byte(before+store), []byte(before+"\x90\x90\x90\x90\x90\x90"), 1)
	patched := filepath.Join(folder, qemutests.QEMU) // the wrapper looks beside the link
	return patched, errors.Join(
		os.MkdirAll(filepath.Join(to, "bin"), 0o755), os.WriteFile(filepath.Join(to, "bin", qemutests.QEMU), program, 0o755),
		os.Symlink(from+"/lib", to+"/lib"), os.Symlink(from+"/share", to+"/share"), os.Symlink(wrapper, patched))
}
