package cases

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	qt "ringo/qemu-tests"
	"ringo/qemu-tests/peer"
)

// nested has a case run under the KVM of a Linux in the emulator.
func nested(n qt.Nested, s qt.Case) qt.Case {
	s.Name = "kvm-" + s.Name
	s.Nested = &n
	s.Exit = qt.Killed
	s.Timeout = 20 * time.Minute
	s.Forbid = append(slices.Clip(s.Forbid), peer.Done) // QEMU has ended
	return s
}

// underKVM are the cases in which Ringo is a guest of a real KVM.
func underKVM() []qt.Case {
	return slices.Concat(kvmConformance(), kvmTry(), []qt.Case{kvmNode(), kvmCrash()})
}

// kvmConformance returns the conformance runs under KVM. They leave out the
// cases that the emulators get wrong (docs/internals/emulators.md), and the
// cases with a third level, which need the workarounds.
func kvmConformance() []qt.Case {
	run := func(name, about, emulator, options string, want ...string) qt.Case {
		return nested(qt.Nested{}, qt.Case{
			Name: name, About: about, Emulator: emulator, Memory: "256M", Image: "ringo-test",
			Append: "seed={seed} test=conformance " + options, Script: qt.Expect(append(want, "verdict: PASS")...), Forbid: []string{"^FAIL "},
		})
	}
	svm := run("conformance-svm", "the conformance suite under kvm_amd", qt.QEMU, "except=^event/resume-flag$|^nested/", "PASS msr/pat")
	svm.Soak = true
	return []qt.Case{
		svm,
		run("conformance-vmx", "the conformance suite under kvm_intel", qt.Bochs,
			"except=^event/nmi-other$|^nested/", "PASS msr/pat"),
		run("interrupts-vmx", "the cases of interrupts under kvm_intel, with virtual-interrupt delivery", qt.Bochs,
			"with=virtual-interrupt-delivery prefault cases=^(interrupt|x2apic|xapic)/ except=/(redelivery|level|closed)|shadow"),
	}
}

// kvmNode has a UEFI guest use a disk and a NIC of the machine. Its peer is behind a second NIC.
func kvmNode() qt.Case {
	const linux = "console=ttyS0 quiet panic=-1 cryptomgr.notests "
	files := map[string]qt.Source{
		"cd": qt.GrubCD("linux /vmlinuz "+linux+"ringo.test=disk,network ringo.net=10.0.0.1/24,10.0.0.2\ninitrd /initramfs\nboot", testLinux),
	}
	maps.Copy(files, testLinux)
	return nested(qt.Nested{}, qt.Case{
		Name: "node", Append: "emulated=on", About: "a node under kvm_amd, whose UEFI guest uses the machine's NVMe disk and NIC", Memory: "1G", Files: files,
		Args: append(wire("virtio-net-pci"), "-drive", "if=none,driver=null-co,size=16M,read-zeroes=on,snapshot=on,id=d", "-device", "nvme,drive=d,serial=1"),
		Config: `
networks: [{name: lan, uplinks: [eth0]}, {name: far, uplinks: [eth1]}]
vms:
- {name: a, memory: 384M, firmware: uefi, disks: [{device: nvme0n1}, {image: cd}], nics: [{network: lan}]}
- {name: b, memory: 192M, autostart: false, kernel: vmlinuz, initrd: initramfs, nics: [{network: far}], cmdline: "` + linux + `ringo.test=network ringo.net=10.0.0.2/24,10.0.0.1"}
`,
		Script: []qt.Step{
			{Expect: "^  VMs +svm: "},
			{Expect: "RINGO-CHECK disk PASS", Send: "\x1d"},
			{Expect: "ringo>", Send: "vm start b\rattach a\r"}, // not earlier: it waits only two minutes for a
			{Expect: "RINGO-CHECK network PASS"},
			{Expect: "RINGO-GUEST-DONE failed=0"},
		},
	})
}

// kvmCrash shows that the other CPU is stopped by an NMI: under KVM an SMI would cut the report off.
func kvmCrash() qt.Case {
	all := failures()
	s := all[slices.IndexFunc(all, func(s qt.Case) bool { return s.Name == "fault-nucleus" })]
	s.About, s.Memory = "the report of a crash is whole under kvm_amd with 2 CPUs", "256M"
	return nested(qt.Nested{}, s)
}

// kvmTry runs ringoctl try on a PC that has KVM.
func kvmTry() []qt.Case {
	try := func(name, about, options string, want ...string) qt.Case {
		return nested(qt.Nested{
			Options: options, Files: []string{"ringoctl", "ringo", "demo.bundle", "demo.img.gz"}, Command: []string{"/build/ringoctl", "try"},
		}, qt.Case{Name: name, About: about, Script: qt.Expect(want...)})
	}
	return []qt.Case{
		try("try", "ringoctl try chooses KVM, and Ringo comes up under it", "nested=1",
			"^Accelerator: KVM, because", "^  processor .* 3 CPUs", "^  VMs +svm: .*VmcbClean"),
		try("try-fallback", "ringoctl try emulates where KVM has no nested virtualization", "nested=0",
			"^Accelerator: emulation .*nested virtualization is off", "options kvm_amd nested=1", "^  VMs +svm: nested paging;"),
	}
}

// mistakes are the two usual ones of who starts Ringo in a VM.
func mistakes() []qt.Case {
	const lacks = "^RINGO STOPPED: boot: the processor lacks FSGSBASE .*; "
	model := qt.Case{Name: "processor-type", About: "a VM with QEMU's default processor is told which to choose", Exit: qt.Killed, Failing: true}
	flat := qt.Case{Name: "not-nested", About: "a VM without AMD-V is told how to get it", Exit: qt.Killed}
	kvmModel, kvmFlat := model, flat
	kvmModel.Script = qt.Expect(lacks + `Ringo runs in a VM of KVM: give the VM the host's processor type \(QEMU: -cpu host;`)
	kvmFlat.Script = qt.Expect(`^  VMs +cannot run: Ringo runs in a VM of KVM: turn nested virtualization on \(nested=1 `)
	model.CPU, model.Script = "qemu64", qt.Expect(lacks+"Ringo runs in QEMU without KVM: start QEMU with -cpu EPYC")
	flat.CPU, flat.Config = qt.EPYC+",-svm", "networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24}]\nnode: {name: \"{node}\"}\n"
	flat.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		if err := nodes[0].Ready(ctx); err != nil {
			return err
		}
		n, err := nodes[0].Node().Get(ctx)
		if problems := strings.Join(n.Health.Problems, "\n"); err == nil && !strings.Contains(problems, "start QEMU with -cpu EPYC") {
			err = fmt.Errorf("the node's problems have no advice: %q", problems)
		}
		return err
	}
	return []qt.Case{model, flat, nested(qt.Nested{CPU: "qemu64"}, kvmModel), nested(qt.Nested{Options: "nested=0"}, kvmFlat)}
}
