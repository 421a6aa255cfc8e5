package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/initramfs"
	"ringo/qemu-tests/peer"
)

// peerInitrd is the peer's RAM disk, in the build folder.
const peerInitrd = "qemu-tests/bench-peer.cpio"

// peerName is what the peer's column is called.
const peerName = "KVM+QEMU"

// peerFigures are what the peer takes, by row.
type peerFigures map[string]float64

// Jobs of the peer.
const (
	jobExits = "exits" // the tiny benchmark
	jobUART  = "uart"  // its port read from the UART
	jobEntry = "entry" // up to the kernel's entry: what the firmware takes
	jobBoot  = "boot"  // to the first instruction of Linux' init
)

// measurePeer measures KVM with QEMU in the same emulated machine, with the same
// guests. What is missing is in the error.
func (l *lab) measurePeer(ctx context.Context, chosen []part) (peerFigures, error) {
	w := wantedOf(chosen)
	if l.alone || w == (wanted{}) {
		return nil, nil
	}
	jobs, files, err := l.peerJobs(w)
	if err != nil {
		return nil, err
	}
	parts, err := l.runPeer(ctx, "bench-peer", jobs, files)
	figures, missing := figuresOf(parts, w)
	return figures, errors.Join(missing, err)
}

// runPeer boots the peer with jobs and the files that they need.
func (l *lab) runPeer(ctx context.Context, name string, jobs []peer.Job, files map[string][]byte) (map[string]peer.Part, error) {
	return l.bootPeer(ctx, l.peerRun(name), jobs, files)
}

func (l *lab) bootPeer(ctx context.Context, run qemutests.Case, jobs []peer.Job, files map[string][]byte) (map[string]peer.Part, error) {
	if err := l.writePeer(ctx, jobs, files); err != nil {
		return nil, err
	}
	console, err := l.run(ctx, run)
	parts, failure := peer.Parts(console)
	return parts, errors.Join(failure, err)
}

func (l *lab) peerRun(name string) qemutests.Case {
	return qemutests.Case{
		Name: name, About: "the same guests under KVM", Timeout: 4 * time.Minute,
		Kernel: kernelFile, Initrd: peerInitrd, Append: guestCmdline + " mitigations=off", Args: l.bareArgs,
		Script: qemutests.Expect(peer.Done),
		Exit:   qemutests.Killed,
	}
}

// genericRun boots the peer with Debian's generic kernel, which has zswap, and with a disk.
func (l *lab) genericRun(name string, disk []string) qemutests.Case {
	run := l.peerRun(name)
	run.Kernel, run.Args, run.Timeout = "cache/vmlinuz-generic", slices.Concat(run.Args, disk), 8*time.Minute
	run.Append += " cryptomgr.notests"
	return run
}

// genericModules are the files that its RAM disk needs.
func (l *lab) genericModules() (map[string][]byte, error) {
	files := map[string][]byte{}
	modules, err := filepath.Glob(filepath.Join(l.Build, "cache/generic/*.ko"))
	if modules == nil {
		return nil, errors.Join(errors.New("the generic kernel is missing; scripts/install.sh generic installs it"), err)
	}
	for _, m := range modules {
		if files["modules/"+filepath.Base(m)], err = os.ReadFile(m); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// wanted says which of the parts have rows of the peer.
type wanted struct{ exits, linux, controllers bool }

func wantedOf(chosen []part) (w wanted) {
	for _, p := range chosen {
		switch p.name {
		case "exits", "uart":
			w.exits = true
		case "linux":
			w.linux = true
		case "controllers":
			w.controllers = true
		}
	}
	return w
}

// peerJobs are the wanted jobs, and their guests.
func (l *lab) peerJobs(w wanted) ([]peer.Job, map[string][]byte, error) {
	var jobs []peer.Job
	files := map[string][]byte{}
	if w.exits {
		jobs, files = exitJobs()
	}
	if w.linux {
		kernel, err := os.ReadFile(filepath.Join(l.Build, kernelFile))
		if err != nil {
			return nil, nil, err
		}
		initrd, err := os.ReadFile(filepath.Join(l.Build, initrdFile))
		if err != nil {
			return nil, nil, err
		}
		entry, err := stopwatch(kernel)
		if err != nil {
			return nil, nil, err
		}
		files["entry"], files["vmlinuz"], files["initrd"] = entry, kernel, initrd
		jobs = append(jobs, bootJob(jobEntry, "entry", firmwareLine.String()), bootJob(jobBoot, "vmlinuz", initLine.String()))
	}
	if w.controllers {
		jobs = append(jobs, controllerJobs(files)...)
	}
	return jobs, files, nil
}

// writePeer makes the RAM disk with the jobs and their files.
func (l *lab) writePeer(ctx context.Context, jobs []peer.Job, files map[string][]byte) error {
	var err error
	if files[peer.JobsFile], err = json.Marshal(jobs); err != nil {
		return err
	}
	data, err := initramfs.Peer(ctx, ".", files)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(filepath.Join(l.Build, peerInitrd)), 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(l.Build, peerInitrd), data, 0o644)
}

// exitJobs are the tiny benchmark's, and the files that they need.
func exitJobs() ([]peer.Job, map[string][]byte) {
	job := func(name string) peer.Job { return peer.Job{Name: name, Args: tinyArgs(name, 16)} }
	return []peer.Job{job(jobExits), job(jobUART)},
		map[string][]byte{jobExits: exitsGuest(portCounter), jobUART: exitsGuest(portUARTStatus)}
}

// tinyArgs run a tiny guest.
func tinyArgs(file string, mib int) []string {
	return []string{"-m", fmt.Sprint(mib, "M"), "-device", fmt.Sprintf("isa-debug-exit,iobase=%#x,iosize=4", portCounter), "-kernel", "/" + file}
}

// bootJob boots a Linux kernel, or what stands in for it.
func bootJob(name, kernel, until string) peer.Job {
	return peer.Job{Name: name, Until: until, Args: []string{
		"-m", "256M", "-kernel", "/" + kernel, "-initrd", "/initrd", "-append", guestCmdline,
	}}
}

// figuresOf takes the rows from what the jobs said.
func figuresOf(parts map[string]peer.Part, w wanted) (peerFigures, error) {
	figures := peerFigures{}
	var problems []error
	need := func(name string) peer.Part {
		p, ok := parts[name]
		switch {
		case !ok:
			problems = append(problems, fmt.Errorf("%w: no result of the peer's job %s", ErrSilent, name))
		case p.Problem != "":
			problems = append(problems, fmt.Errorf("the peer's job %s: %s", name, p.Problem))
		}
		return p
	}
	if w.exits {
		problems = append(problems, figures.exits(need(jobExits), need(jobUART)))
	}
	if w.linux {
		problems = append(problems, figures.boot(need(jobEntry), need(jobBoot)))
	}
	if w.controllers {
		err := figures.controllers(need)
		problems = append(problems, err)
	}
	return figures, errors.Join(problems...)
}

// exits adds the figures of the tiny guest's exit benchmark.
func (f peerFigures) exits(exits, uart peer.Part) error {
	rows, err := exitRows(exits.Console)
	for _, r := range rows {
		f[r.Name] = r.Value
	}
	rows, uartErr := exitRows(uart.Console)
	for _, r := range rows {
		if r.Name == "port-read" {
			f["port-read-uart"] = r.Value
		}
	}
	return errors.Join(err, uartErr)
}

// boot adds the rows of a Linux boot: what comes before the kernel is subtracted.
func (f peerFigures) boot(entry, boot peer.Part) error {
	before, err := counter(entry.Console, firmwareLine)
	if err != nil {
		return err
	}
	all, err := counter(boot.Console, initLine)
	if err != nil {
		return err
	}
	f["linux-boot"] = (float64(all) - float64(before)) / million
	f["linux-boot-exits"] = float64(boot.Exits) - float64(entry.Exits)
	f["vm-memory"] = float64(boot.Memory) / (1 << 10)
	return nil
}
