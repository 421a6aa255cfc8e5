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

const smpCmdline = guestCmdline + " cryptomgr.notests mitigations=off ringo.test=smp-speed"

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

// hyperV measures what two vCPUs on two CPUs take to interrupt each other. The ticks are those of all CPUs.
func (l *lab) hyperV(ctx context.Context) (rows []Row) {
	kernel, kernelErr := os.ReadFile(filepath.Join(l.Build, kernelFile))
	initrd, initrdErr := os.ReadFile(filepath.Join(l.Build, guestInitrd))
	var jobs []peer.Job
	for _, g := range hyperVGuests {
		jobs = append(jobs, peer.Job{Name: g.name, NoHaltPolling: true, Until: smpRows[1].line.String(), Args: []string{
			"-m", "192M", "-smp", "2", "-cpu", g.peerCPU, "-kernel", "/vmlinuz", "-initrd", "/initrd", "-append", smpCmdline,
		}})
	}
	run := l.peerRun("bench-peer-hyper-v")
	run.SMP, run.Timeout = 2, 8*time.Minute
	parts, peerErr := l.bootPeer(ctx, run, jobs, map[string][]byte{"vmlinuz": kernel, "initrd": initrd})
	for _, g := range hyperVGuests {
		console, failure := l.run(ctx, hyperVRun(g.name, g.machine))
		for _, row := range smpRows {
			name := fmt.Sprintf("hyper-v-%s-%s", row.name, g.name)
			ticks, err := counter(console, row.line)
			ofPeer, ofPeerErr := counter(parts[g.name].Console, row.line)
			if err := errors.Join(err, ofPeerErr); err != nil {
				rows = append(rows, failed(errors.Join(err, failure, peerErr, kernelErr, initrdErr), name)...)
				continue
			}
			r := newRow(name, unitTicks, float64(ticks))
			r.compare(float64(ofPeer))
			rows = append(rows, r)
		}
	}
	return rows
}

func hyperVRun(name, machine string) qemutests.Case {
	return qemutests.Case{
		Name: "bench-hyper-v-" + name, About: "ticks of IPIs and TLB shootdowns", SMP: qemutests.ForGuests(qemutests.QEMU, 2),
		Timeout: 8 * time.Minute,
		Config: fmt.Sprintf("vms: [{name: linux, machine: %s, memory: 192M, vcpus: 2, hyper-v: true, cpuid: {hide: [kvm]},\n"+
			"  kernel: vmlinuz, initrd: initramfs, cmdline: %q}]\n", machine, smpCmdline),
		Files:  map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: guestInitrd}},
		Script: qemutests.Expect(smpRows[1].line.String()),
		Exit:   qemutests.Killed,
	}
}
