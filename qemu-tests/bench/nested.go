package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/initramfs"
	"ringo/qemu-tests/peer"
	"ringo/qemu-tests/tiny"
)

const (
	nestedPrefix = "nested-"
	// rowNestedBoot is a Linux boot under KVM in a VM. rowNestedExtra is how
	// much longer that takes than under the same KVM on the bare machine.
	rowNestedBoot, rowNestedExtra = "nested-boot", "nested-boot-extra"

	nestedCmdline = guestCmdline + " mitigations=off cryptomgr.notests"
	// Bochs counts each iteration of a REP instruction, and only Ringo tells
	// Linux that REP is fast. To keep the comparison fair, no inner KVM uses
	// REP to clear and copy pages.
	withoutREP = " clearcpuid=erms,rep_good"
)

// innerHypervisor is a hypervisor that is measured both in a VM of Ringo and in
// a VM of the peer.
type innerHypervisor struct {
	name, cmdline  string
	mib            int
	kernel, initrd qemutests.Source // initrd is an Archive, or none
	until          string           // the last line that it prints
	rows           []string         // the rows that its tiny guests print
}

// innerHypervisors lists the hypervisors to measure. KVM comes last, because
// its last line also ends the peer's run.
func (l *lab) innerHypervisors(ctx context.Context) []innerHypervisor {
	ringoGuest := qemutests.Source{Bytes: func() []byte { return tiny.BenchCPUID("cpuid-ringo") }}
	ringoOptions, kvmOptions := "mitigations=off", nestedCmdline+withoutREP
	if l.program == qemutests.QEMU {
		ringoOptions, kvmOptions = ringoOptions+" emulated=on", nestedCmdline
	}
	return []innerHypervisor{
		tinyHypervisor(1000),
		{
			name: "ringo", mib: 256, cmdline: ringoOptions, until: tiny.BenchEnd, rows: []string{"cpuid-ringo"},
			kernel: qemutests.Source{Build: l.image}, initrd: qemutests.InnerBundle(tinyConfig, map[string]qemutests.Source{"guest": ringoGuest}),
		},
		{
			// With less than 512 MiB beside its RAM disk, Linux has no transparent huge pages.
			name: "kvm", mib: 768, cmdline: kvmOptions, until: peer.Done, rows: []string{"cpuid-kvm"},
			kernel: qemutests.Source{Build: kernelFile},
			initrd: qemutests.Source{Archive: func(qemutests.Lab) ([]byte, error) { return l.innerKVM(ctx) }},
		},
	}
}

func tinyHypervisor(exits int) innerHypervisor {
	return innerHypervisor{
		name: "tiny", mib: 32, until: tiny.BenchEnd, rows: []string{"exit", "shadow-fault"},
		kernel: qemutests.Source{Bytes: func() []byte { return tiny.Hypervisor(exits) }},
	}
}

// innerJobs returns the jobs that time a guest's CPUID and a boot. They use
// QEMU's simplest machine, because a PC's BIOS crashes under KVM on KVM in the
// emulator.
func (l *lab) innerJobs() ([]peer.Job, map[string][]byte, error) {
	const bios = "/usr/share/qemu/bios-microvm.bin"
	jobs, files, err := l.peerJobs(wanted{linux: true})
	if err != nil {
		return nil, nil, err
	}
	jobs = slices.Insert(jobs, 0, peer.Job{Name: jobExits, Args: tinyArgs(jobExits, 16)})
	for i := range jobs {
		jobs[i].Args = append(jobs[i].Args, "-machine", qemutests.MicroVM, "-cpu", "qemu64")
	}
	files[jobExits] = tiny.BenchCPUID("cpuid-kvm")
	files[bios[1:]], err = os.ReadFile(bios)
	return jobs, files, err
}

// innerKVM builds the RAM disk of a Linux that runs innerJobs.
func (l *lab) innerKVM(ctx context.Context) ([]byte, error) {
	jobs, files, err := l.innerJobs()
	if err != nil {
		return nil, err
	}
	if files[peer.JobsFile], err = json.Marshal(jobs); err != nil {
		return nil, err
	}
	return initramfs.Peer(ctx, ".", files)
}

// nestedLab is a lab with an emulated machine on which KVM can be nested
// (docs/internals/emulators.md).
type nestedLab struct {
	*lab
	emulator, cpu string
}

func (l nestedLab) machine(s qemutests.Case) qemutests.Case {
	s.Emulator = l.emulator
	s.CPU = l.cpu
	s.Memory = "1536M"
	s.Timeout = 10 * time.Minute
	s.Exit = qemutests.Killed
	s.Forbid = append(s.Forbid, "KVM internal error", "KVM: entry failed")
	return s
}

// nested measures hypervisors in a VM. --rows chooses among them by name.
func (l *lab) nested(ctx context.Context) (rows []Row) {
	n := nestedLab{lab: l, cpu: qemutests.Haswell}
	if l.program == qemutests.QEMU {
		folder, err := os.MkdirTemp("", "bench")
		if err == nil {
			defer os.RemoveAll(folder)
			n.cpu = ""
			n.emulator, err = patchedNewerQEMU(l.Build, folder)
		}
		if err != nil {
			return failed(err, "nested")
		}
	}
	inner := slices.DeleteFunc(l.innerHypervisors(ctx), func(h innerHypervisor) bool { return !l.rows.MatchString(h.name) })
	var peerConsole []byte
	var peerFailure error
	if !l.alone {
		peerConsole, peerFailure = n.underPeer(ctx, inner)
	}
	for _, h := range inner {
		own := h.measured(l.run(ctx, n.underRingo(h)))
		for i, ofPeer := range h.measured(peerConsole, peerFailure) {
			if ofPeer.Problem == "" {
				own[i].compare(ofPeer.Value)
			} else if !l.alone {
				rows = append(rows, failed(errors.New(ofPeer.Problem), ofPeer.Name+" of the peer")...)
			}
		}
		rows = append(rows, own...)
		if boot := own[len(own)-1]; boot.Name == rowNestedBoot && boot.Ratio != nil {
			rows = append(rows, n.extra(ctx, boot))
		}
	}
	return rows
}

func (h innerHypervisor) measured(console []byte, failure error) []Row {
	rows := pickRows(console, failure, h.rows, func(name string) string { return nestedPrefix + name })
	if h.until == peer.Done {
		rows = append(rows, innerBoot(console, failure))
	}
	return rows
}

func innerBoot(console []byte, failure error) Row {
	figures := peerFigures{}
	if err := figures.boot(peer.Part{Console: console}, peer.Part{Console: console}); err != nil {
		return failed(errors.Join(err, failure), rowNestedBoot)[0]
	}
	return newRow(rowNestedBoot, unitMTicks, figures["linux-boot"])
}

// extra subtracts the time of a boot without an outer hypervisor from Ringo's
// and the peer's figures in a row.
func (l nestedLab) extra(ctx context.Context, boot Row) Row {
	jobs, files, err := l.innerJobs()
	if err != nil {
		return failed(err, rowNestedExtra)[0]
	}
	single := innerBoot(l.peerConsole(ctx, "bench-nested-single", jobs, files))
	if single.Problem != "" {
		return failed(errors.New(single.Problem), rowNestedExtra)[0]
	}
	r := newRow(rowNestedExtra, unitMTicks, boot.Value-single.Value)
	r.holdToPeer(*boot.Peer-single.Value, budget{must: 0.6, aim: 0.3})
	return r
}

func (l nestedLab) underRingo(h innerHypervisor) qemutests.Case {
	files, keys := map[string]qemutests.Source{"kernel": h.kernel}, "boot-protocol: pvh, debug-exit: true"
	if h.initrd.Archive != nil {
		files["initrd"], keys = h.initrd, fmt.Sprintf("initrd: initrd, cmdline: %q", h.cmdline)
	}
	return l.machine(qemutests.Case{
		Name: "bench-nested-" + h.name, About: "ticks of a hypervisor in a VM", Append: "mitigations=off", Files: files,
		Config: fmt.Sprintf("vms: [{name: outer, nested: true, memory: %dM, kernel: kernel, %s}]\n", h.mib, keys),
		Script: qemutests.Expect(h.until),
	})
}

func (l nestedLab) underPeer(ctx context.Context, inner []innerHypervisor) (console []byte, err error) {
	var jobs []peer.Job
	files := map[string][]byte{}
	for _, h := range inner {
		job := peer.Job{Name: h.name, Until: h.until, Args: []string{"-m", fmt.Sprint(h.mib, "M"), "-kernel", "/" + h.name}}
		if files[h.name], err = l.Read(h.kernel); err == nil && h.initrd.Archive != nil {
			files[h.name+".initrd"], err = l.Read(h.initrd)
			job.Args = append(job.Args, "-initrd", "/"+h.name+".initrd", "-append", h.cmdline)
		}
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, job)
	}
	return l.peerConsole(ctx, "bench-nested-peer", jobs, files)
}

func (l nestedLab) peerConsole(ctx context.Context, name string, jobs []peer.Job, files map[string][]byte) ([]byte, error) {
	if err := l.writePeer(ctx, jobs, files); err != nil {
		return nil, err
	}
	run := l.machine(l.peerRun(name))
	run.Append = nestedCmdline
	return l.run(ctx, run)
}
