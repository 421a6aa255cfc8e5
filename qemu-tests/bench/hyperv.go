package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/peer"
)

const smpCmdline = guestCmdline + " cryptomgr.notests tsc=reliable mitigations=off ringo.test=smp-speed"

// smpRows are what the guest's check smp-speed reports.
var smpRows = []struct {
	name string
	line *regexp.Regexp
}{
	{"wake-up", regexp.MustCompile(`bench smp wake-up ([0-9a-f]+)\.`)},
	{"shootdown", regexp.MustCompile(`bench smp shootdown ([0-9a-f]+)\.`)},
}

// hyperVBase gives the peer's guest the interface of ringo-3: Hyper-V's clock and timers, and none of KVM's.
const hyperVBase = "host,kvm=off,hv-relaxed,hv-time,hv-frequencies,hv-vpindex,hv-synic,hv-stimer,hv-stimer-direct"

// hyperVGuests are a Linux with two vCPUs, without and with the enlightenments.
var hyperVGuests = []struct{ name, machine, peerCPU string }{
	{"plain", "ringo-3", hyperVBase},
	{"enlightened", "ringo-4", hyperVBase + ",hv-tlbflush,hv-ipi,hv-vapic,hv-spinlocks=0x1fff"},
}

// rowShootdownShare is the ticks of an enlightened TLB shootdown, relative to a
// plain one.
const rowShootdownShare = "hyper-v-shootdown-enlightened/plain"

// hyperV measures how long two vCPUs on two CPUs take to interrupt each other.
// The ticks are summed over all CPUs.
func (l *lab) hyperV(ctx context.Context) (rows []Row) {
	var shootdowns []float64
	for _, g := range hyperVGuests {
		console, failure := l.run(ctx, hyperVRun(g.name, g.machine))
		var peerConsole []byte
		var peerFailure error
		if !l.alone {
			peerConsole, peerFailure = l.hyperVPeer(ctx, g.name, g.peerCPU)
		}
		for _, row := range smpRows {
			name := fmt.Sprintf("hyper-v-%s-%s", row.name, g.name)
			ticks, err := counter(console, row.line)
			if err != nil {
				rows = append(rows, failed(errors.Join(err, failure), name)...)
				continue
			}
			if row.name == "shootdown" {
				shootdowns = append(shootdowns, float64(ticks))
			}
			r := newRow(name, unitTicks, float64(ticks))
			if ofPeer, err := counter(peerConsole, row.line); err == nil {
				r.compare(float64(ofPeer))
			} else if !l.alone {
				rows = append(rows, failed(errors.Join(err, peerFailure), name+" of the peer")...)
			}
			rows = append(rows, r)
		}
	}
	if len(shootdowns) != 2 {
		return append(rows, failed(ErrSilent, rowShootdownShare)...)
	}
	return append(rows, newRow(rowShootdownShare, unitPercent, 100*shootdowns[1]/shootdowns[0]))
}

// hyperVPeer returns the console of the guest under KVM. The emulator sometimes delivers twice what KVM injects
// (docs/internals/decisions/0004), and the guest then crashes or hangs; so it has several attempts.
func (l *lab) hyperVPeer(ctx context.Context, name, cpu string) (console []byte, err error) {
	kernel, kernelErr := os.ReadFile(filepath.Join(l.Build, kernelFile))
	initrd, initrdErr := os.ReadFile(filepath.Join(l.Build, guestInitrd))
	if err := errors.Join(kernelErr, initrdErr); err != nil {
		return nil, err
	}
	job := peer.Job{Name: name, Pinned: 2, Until: smpRows[1].line.String(), Args: []string{
		"-m", "192M", "-smp", "2", "-cpu", cpu, "-kernel", "/vmlinuz", "-initrd", "/initrd", "-append", smpCmdline,
	}}
	run := l.peerRun("bench-peer-hyper-v-" + name)
	run.Emulator, run.SMP, run.Timeout = qemutests.NewerQEMU, qemutests.ForGuests(qemutests.QEMU, 2), 2*time.Minute
	for range 8 {
		var parts map[string]peer.Part
		if parts, err = l.bootPeer(ctx, run, []peer.Job{job}, map[string][]byte{"vmlinuz": kernel, "initrd": initrd}); err == nil {
			return parts[name].Console, nil
		}
	}
	return nil, err
}

func hyperVRun(name, machine string) qemutests.Case {
	return qemutests.Case{
		Name: "bench-hyper-v-" + name, About: "ticks of IPIs and TLB shootdowns", SMP: qemutests.ForGuests(qemutests.QEMU, 2),
		Emulator: qemutests.NewerQEMU, Timeout: 8 * time.Minute,
		Config: fmt.Sprintf("vms: [{name: linux, machine: %s, memory: 192M, vcpus: 2, hyper-v: true, cpuid: {hide: [kvm]},\n"+
			"  kernel: vmlinuz, initrd: initramfs, cmdline: %q}]\n", machine, smpCmdline),
		Files:  map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: guestInitrd}},
		Script: qemutests.Expect(smpRows[1].line.String()),
		Exit:   qemutests.Killed,
	}
}
