package qemutests

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringo/qemu-tests/initramfs"
	"ringo/qemu-tests/peer"
)

// KeepsTCG returns why a case is emulated even where the lab has KVM, or "".
func (s *Case) KeepsTCG() string {
	has := func(text string) bool {
		return slices.ContainsFunc(s.Args, func(a string) bool { return strings.Contains(a, text) })
	}
	switch {
	case s.NeedsTCG != "":
		return s.NeedsTCG
	case s.isBochs():
		return "it runs in Bochs"
	case s.Nested != nil:
		return "it brings its own KVM"
	case s.Icount:
		return "it counts instructions"
	case s.CPU != "" && s.CPU != EPYC:
		return "it needs the processor model " + s.CPU
	case has("-iommu"):
		return "it needs an emulated IOMMU with interrupt remapping"
	case s.Secure:
		return "Secure Boot needs SMM, which not every KVM has"
	}
	return ""
}

// Nested describes the Linux with KVM that runs between the emulator and a case. The
// case's Emulator chooses the vendor: Bochs has VT-x, all others AMD-V. Its other
// fields describe the VM under KVM, which reaches nothing outside that Linux.
type Nested struct {
	CPU     string // the VM's processor; "": host
	Options string // of the module kvm-amd or kvm-intel
	// Command runs in the place of the case's QEMU. It finds the files of the build folder that
	// Files names in /build.
	Command, Files []string
}

// Haswell is the Bochs processor on which Linux keeps using XSAVE. Bochs'
// SkylakeX reports a wrong size for the XSAVE area.
const Haswell = "corei7_haswell_4770"

// slowClock has Linux take its TSC for one of 30 GHz, with no timer to correct it. Time then passes
// about ten times slower for all above it. A nested exit takes a millisecond, so at the real rate
// guests would only serve their timers.
const slowClock = " tsc_early_khz=30000000 tsc=reliable hpet=disable pmtmr=0"

// nestedFiles are what QEMU loads for a PC with a screen and NICs, and for TCG, beside the files of initramfs.Peer.
var nestedFiles = []string{
	"/usr/share/seabios/vgabios-stdvga.bin", "/usr/lib/ipxe/qemu/efi-virtio.rom",
	"/usr/lib/x86_64-linux-gnu/qemu/accel-tcg-x86_64.so",
}

// prepareNested returns the machine that boots Linux, with the case's machine in its RAM disk.
func (l Lab) prepareNested(s Case) (*Machine, error) {
	command, sources, err := l.nestedCommand(s)
	if err != nil {
		return nil, err
	}
	job := peer.Job{Name: "nested", Command: command}
	initrd := filepath.Join("qemu-tests", s.Name+".cpio")
	if err := writeNestedInitrd(filepath.Join(l.Build, initrd), job, sources, s.Nested.Options); err != nil {
		return nil, err
	}
	// One processor, for the reason of decision 0005. QEMU 7.2 would hide XSETBV from KVM.
	// No -icount: a timer that expires under it makes TCG repeat the interrupt that KVM has just injected.
	outer := Case{
		Name: s.Name, Emulator: NewerQEMU, CPU: EPYC, SMP: 1, Memory: "4G", Timeout: s.Timeout, Exit: s.Exit,
		Kernel: "cache/vmlinuz-cloud", Initrd: initrd, Append: "console=ttyS0,115200 quiet mitigations=off cryptomgr.notests panic=-1",
	}
	if s.isBochs() {
		outer.Emulator = Bochs
		outer.CPU = Haswell
		outer.Memory = "1G"
		outer.CD = true
	} else {
		outer.Append += slowClock
	}
	return l.Prepare(outer)
}

// nestedCommand returns what runs in that Linux, and the files of this PC that it needs, by their path there.
func (l Lab) nestedCommand(s Case) (command []string, sources map[string]string, err error) {
	n := s.Nested
	sources = map[string]string{}
	for _, name := range nestedFiles {
		sources[name] = name
	}
	if n.Command != nil {
		for _, name := range n.Files {
			var path string
			if err := l.Need(name, &path); err != nil {
				return nil, nil, err
			}
			sources["/build/"+name] = path
		}
		return n.Command, sources, nil
	}
	s.Nested, s.Emulator, s.CD = nil, QEMU, false
	m, err := l.Prepare(s)
	if err != nil {
		return nil, nil, err
	}
	m.kvm, m.kvmCPU, m.Emulator = true, n.CPU, "/usr/bin/"+QEMU
	for name, path := range map[string]*string{"/kernel": &m.KernelPath, "/initrd": &m.InitrdPath} {
		if *path != "" {
			sources[name], *path = *path, name
		}
	}
	return m.Command(), sources, nil
}

func writeNestedInitrd(name string, job peer.Job, sources map[string]string, options string) error {
	var err error
	files := map[string][]byte{}
	for path, source := range sources {
		if files[path[1:]], err = os.ReadFile(source); err != nil {
			return err
		}
	}
	data, err := kvmInitrd(job, files, cmp.Or(options, "nested=1"))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, data, 0o644)
}

// kvmInitrd returns the RAM disk of a Linux that loads KVM with options, and
// runs a job. It adds entries to the map files.
func kvmInitrd(job peer.Job, files map[string][]byte, options string) ([]byte, error) {
	jobs, err := json.Marshal([]peer.Job{job})
	if err != nil {
		return nil, err
	}
	module, err := FromRoot("go.mod")
	if err != nil {
		return nil, err
	}
	files[peer.JobsFile], files[peer.OptionsFile] = jobs, []byte(options)
	return initramfs.Peer(context.Background(), filepath.Dir(module), files)
}
