package cases

import (
	"fmt"
	"slices"
	"time"

	qt "ringo/qemu-tests"
	"ringo/qemu-tests/peer"
	"ringo/qemu-tests/tiny"
)

// vendor is an emulated machine on which VMs run hypervisors.
type vendor struct {
	name, emulator, cpu string
	paging              string // KVM's option for second-level paging
	ringo               string // boot options of an inner Ringo
	except              string // the conformance cases that the emulator gets wrong (docs/internals/emulators.md)
}

// innerHypervisors are the cases of nested virtualization.
func innerHypervisors() []qt.Case {
	amd := vendor{name: "svm", emulator: qt.NewerQEMU, paging: "npt", ringo: "emulated=on", except: "^event/resume-flag$"}
	intel := vendor{name: "vmx", emulator: qt.Bochs, cpu: qt.Haswell, paging: "ept", except: "^event/nmi-other$"}
	intel.except += "|^nested/vmx-random$" // at three levels, its deadline expires before the VMCS is written
	enlightened := kvmWithLinux("enlightened_vmcs=Y", qt.MicroVM, 1)
	enlightened.keys += ", hyper-v: true, cpuid: {hide: [kvm]}" // Linux would prefer KVM's interface
	return slices.Concat(amd.boots(), amd.operations(), intel.boots(), intel.operations(), []qt.Case{
		// On QEMU's AMD-V, this guest does not boot even without Ringo.
		intel.run("kvm-shadow", "KVM in a VM uses its own shadow paging", kvmWithLinux("ept=N", qt.MicroVM, 1)),
		intel.run("kvm-enlightened", "KVM in a VM uses Hyper-V's enlightened VMCS", enlightened),
	})
}

// hypervisor is what a VM with nested virtualization boots.
type hypervisor struct {
	keys, cmdline string // of the VM
	kernel        string // in the build folder
	initrd        *qt.Source
	script        []qt.Step
}

// run returns a case whose node has one VM, which boots h. The node has one
// CPU, whose clock counts instructions: at the real rate, an inner guest would
// do nothing but serve its timers.
func (v vendor) run(name, about string, h hypervisor) qt.Case {
	files := map[string]qt.Source{"kernel": {Build: h.kernel}}
	if h.initrd != nil {
		files["initrd"], h.keys = *h.initrd, h.keys+", initrd: initrd"
	}
	return qt.Case{
		Name: "nested-" + v.name + "-" + name, About: about, Emulator: v.emulator, CPU: v.cpu, Icount: true, Memory: "1536M",
		Timeout: 30 * time.Minute, Exit: qt.Killed, Files: files, Script: h.script,
		Config: fmt.Sprintf("vms:\n- {name: outer, nested: true, kernel: kernel, cmdline: %q, %s}\n", h.cmdline, h.keys),
		Forbid: []string{`^(  \| )?FAIL `, peer.Done, "KVM: entry failed", "KVM internal error", "VMs +cannot run"},
	}
}

func (v vendor) boots() []qt.Case {
	linux := fmt.Sprintf("vms:\n- {name: inner, memory: 160M, kernel: vmlinuz, initrd: initramfs, cmdline: %s}\n", quickLinux)
	return []qt.Case{
		v.run("kvm-1", "KVM and QEMU in a VM boot Linux to a shell", kvmWithLinux(v.paging+"=Y", "pc", 1)),
		v.run("kvm-2", "the same with 2 vCPUs on both levels", kvmWithLinux(v.paging+"=Y", qt.MicroVM, 2)),
		v.run("ringo-conformance", "Ringo in a VM passes the conformance suite", hypervisor{
			keys: "memory: 256M", kernel: "ringo-test", cmdline: "seed={seed} test=conformance except=" + v.except + " " + v.ringo,
			script: qt.Expect("PASS msr/pat", "verdict: PASS"),
		}),
		v.run("ringo-linux", "Ringo in a VM boots Linux to a shell", hypervisor{
			keys: "memory: 512M", kernel: "ringo", cmdline: v.ringo, initrd: new(qt.InnerBundle(linux, shellLinux)), script: atShell(1),
		}),
	}
}

// operations returns the cases that act on a VM while its inner guest is busy.
// The steps are in the test image's group "nested".
func (v vendor) operations() []qt.Case {
	ringo := func(guest func() []byte) hypervisor {
		return hypervisor{keys: "memory: 128M", kernel: "ringo-test", cmdline: "test=inner " + v.ringo, initrd: &qt.Source{Bytes: guest}}
	}
	kvm := hypervisor{
		keys: "memory: 256M", kernel: "cache/vmlinuz-cloud", cmdline: quickLinux + " loglevel=1", // no message splits a round's line
		initrd: new(qt.InnerKVM("", map[string]qt.Source{"guest": {Bytes: tiny.Stamps}}, "-machine", "pc", "-m", "32M", "-kernel", "/guest")),
	}
	steps := func(name, about, options string, h hypervisor) qt.Case {
		s := v.run(name, about, h)
		s.Image = "ringo-test"
		s.Append = "seed={seed} test=nested " + options
		s.Script = qt.Expect("^verdict: PASS")
		s.Soak = true
		return s
	}
	paged := ringo(tiny.Stamps)
	paged.keys += ", memory-min: 64M"
	const moves = "pause,revert,pre-copy,post-copy"
	return []qt.Case{
		steps("busy", "Ringo's guest verifies its memory across pauses, reverts, migrations, a cap and leases", "steps=cap,lease,"+moves+" rounds=3", ringo(tiny.Stamps)),
		steps("busy-kvm", "KVM's guest verifies its memory across pauses, reverts and migrations", "steps="+moves+" rounds=2", kvm),
		steps("spin", "pause, cap and lease stop an inner guest that never exits", "steps=pause,cap,lease rounds=2", ringo(tiny.SpinRounds)),
		steps("paging", "all pages of both levels are evicted while the inner guest verifies its own", "steps=evict,pre-copy rounds=2", paged),
	}
}

const quickLinux = "console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests"

var shellLinux = map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-demo.cpio"}}

// atShell asks the shell of shellLinux which CPUs are online.
func atShell(cpus int) []qt.Step {
	return []qt.Step{
		{Expect: `\$ `, Send: "echo online=$(cat /sys/devices/system/cpu/online).\r"},
		{Expect: fmt.Sprintf(`online=(0-)?%d\.`, cpus-1)},
	}
}

// kvmWithLinux returns Debian's KVM, which boots shellLinux on a QEMU machine.
// The KVM module must accept option. With less memory, KVM would not use
// transparent huge pages, and would take minutes longer.
func kvmWithLinux(option, machine string, cpus int) hypervisor {
	return hypervisor{
		keys: fmt.Sprintf("memory: 768M, vcpus: %d", cpus), kernel: "cache/vmlinuz-cloud", cmdline: quickLinux,
		initrd: new(qt.InnerKVM(option, shellLinux,
			"-machine", machine, "-m", "160M", "-smp", fmt.Sprint(cpus), "-kernel", "/vmlinuz", "-initrd", "/initramfs", "-append", quickLinux)),
		script: append(qt.Expect(`^kvm_\w+\.`+option), atShell(cpus)...),
	}
}
