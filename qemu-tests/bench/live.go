package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
)

const (
	rowLiveOne  = "live-restart-1"
	rowLiveMany = "live-restart-100"
	// rowLiveDriver is the wait of a guest's disk for its driver VM.
	rowLiveDriver = "live-restart-driver-vm"
)

var (
	pauseLine    = regexp.MustCompile(`VMs that continue: (\d+), after a pause of ([0-9.]+m?s)`)
	diskWaitLine = regexp.MustCompile(`VMs that continue: (\d+), .* have waited for ([0-9.]+m?s)`)
)

// liveRestarts measures the longest pause of a guest in a live restart.
func (l *lab) liveRestarts(ctx context.Context) []Row {
	return []Row{
		l.liveRestart(ctx, rowLiveOne, 1, liveRun(rowLiveOne, 1, 1024, tiny.LargePage), pauseLine),
		l.liveRestart(ctx, rowLiveMany, 100, liveRun(rowLiveMany, 100, 10, tiny.LargePage), pauseLine),
		l.liveRestart(ctx, rowLiveDriver, 1, liveRunWithDriverVM(), diskWaitLine),
	}
}

// liveRestart restarts the node of a run several times, and returns the median of the times that the console gives. An
// idle emulator jumps to its next timer, so a write that is late on this PC can add 200 ms to one restart.
func (l *lab) liveRestart(ctx context.Context, name string, vms int, s qemutests.Case, line *regexp.Regexp) Row {
	const restarts = 5
	for range restarts - 1 {
		s.Script = append(s.Script, qemutests.Step{Expect: diskWaitLine.String(), Wait: time.Second, Send: "node live-restart\r"})
	}
	s.Script = append(s.Script, qemutests.Step{Expect: diskWaitLine.String()})
	console, failure := l.run(ctx, s)
	var times []time.Duration
	for _, m := range line.FindAllSubmatch(console, -1) {
		if took, err := time.ParseDuration(string(m[2])); err == nil && string(m[1]) == fmt.Sprint(vms) {
			times = append(times, took)
		}
	}
	if len(times) != restarts {
		return failed(errors.Join(fmt.Errorf("%w that %d VMs continue", ErrSilent, vms), failure), name)[0]
	}
	slices.Sort(times)
	return newRow(name, unitMillis, float64(times[restarts/2].Milliseconds()))
}

func liveRun(name string, vms, mib int, stride int64) qemutests.Case {
	config := "node: {state: nvme0n1}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24}]\nvms:\n"
	for i := range vms {
		config += fmt.Sprintf("- {name: vm%d, memory: %dM, kernel: guest, boot-protocol: pvh, nics: [{network: lan}]}\n", i, mib)
	}
	return qemutests.Case{
		Name: "bench-" + name, About: "a live restart under guests that have used all their memory", Memory: "2G", Timeout: 2 * time.Minute,
		Append: "live=on attach=no", Config: config, Exit: qemutests.Killed,
		Files: map[string]qemutests.Source{"guest": {Bytes: func() []byte { return tiny.Touch(mib, stride) }}},
		Args: []string{
			"-drive", "if=none,driver=null-co,size=16M,read-zeroes=on,snapshot=on,id=s", "-device", "nvme,drive=s,serial=state",
			"-netdev", "user,id=n,restrict=on", "-device", "virtio-net-pci,netdev=n",
		},
		Script: []qemutests.Step{
			{Expect: "ringo> ", Wait: 10 * time.Second, Send: fmt.Sprintf("attach vm%d\r", vms-1)},
			{Expect: "touched", Send: "\x1dnode live-restart\r"},
		},
	}
}

// liveRunWithDriverVM gives the guest a disk behind a SAS adapter.
func liveRunWithDriverVM() qemutests.Case {
	s := liveRun(rowLiveDriver, 1, 10, tiny.LargePage)
	s.Config = strings.Replace(s.Config, "nics:", "disks: [{device: wwn-5000c50000000001}], nics:", 1)
	s.Drivers, s.Timeout = true, 5*time.Minute
	s.Args = append(s.Args, "-machine", "q35", "-device", "intel-iommu,intremap=on",
		"-device", "pcie-root-port,id=p1,chassis=1", "-device", "mptsas1068,id=sas,bus=p1",
		"-drive", "if=none,driver=null-co,size=16M,read-zeroes=on,id=d", "-device", "scsi-hd,drive=d,bus=sas.0,wwn=0x5000c50000000001")
	return s
}
