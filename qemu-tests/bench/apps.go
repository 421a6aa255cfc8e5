package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/apps"
	"ringo/vcpu"
)

// Budgets for what a transaction costs beyond bare Linux, as fractions of the
// peer's cost.
var (
	appTicks = budget{must: 0.6, aim: 0.35}
	appExits = budget{must: 1, aim: 0.5}
)

const (
	appMemory    = "512M" // of each VM
	appDiskBytes = 1 << 30
	// appDiskLatency is the latency of a write to a data center's NVMe disk.
	appDiskLatency = 20 * time.Microsecond
)

// appSetup is a group of loads that run in the same VMs. PostgreSQL runs with
// its client in one VM that has a disk. For the other applications, the client
// runs in a second VM, or over loopback on the bare machine.
type appSetup struct {
	name     string // of the RAM disk
	loads    []apps.Load
	options  string // for the guests' command line
	emulator string // empty: the installed emulator
}

func setupOf(l apps.Load) appSetup {
	if l.App == apps.Postgres {
		return appSetup{name: apps.Postgres, loads: []apps.Load{l}}
	}
	return appSetup{name: "web", loads: []apps.Load{l}}
}

func (s appSetup) hasDisk() bool  { return s.name == apps.Postgres }
func (s appSetup) initrd() string { return "cache/initramfs-" + s.name + ".cpio" }

func (s appSetup) names() (names []string) {
	for _, l := range s.loads {
		names = append(names, l.Name())
	}
	return names
}

// cmdline returns the guests' command line, which is the same under Ringo,
// under KVM and on the bare machine. It turns mitigations off, because they
// would depend on the CPUID that each system offers.
func (s appSetup) cmdline(role, disk string) string {
	return fmt.Sprintf("%s mitigations=off tsc=reliable cryptomgr.notests role=%s disk=%s loads=%s%s", guestCmdline, role, disk, strings.Join(s.names(), ","), s.options)
}

// appCost is the cost of one transaction.
type appCost struct{ ticks, exits float64 }

// costs computes each load's cost from the samples before and after it. If a
// run has ended early, only its first loads get a cost.
func (s appSetup) costs(samples []apps.Sample) map[apps.Load]appCost {
	costs := map[apps.Load]appCost{}
	for i, l := range s.loads[:min(len(s.loads), len(samples)/2)] {
		before, after, n := samples[2*i], samples[2*i+1], float64(l.Transactions)
		costs[l] = appCost{float64(after.Busy-before.Busy) / n, float64(after.Exits-before.Exits) / n}
	}
	return costs
}

// applications measures transactions in Ringo, in KVM and on bare Linux.
func (l *lab) applications(ctx context.Context) (rows []Row) {
	var setups []appSetup
	for _, load := range apps.Loads {
		switch s, last := setupOf(load), len(setups)-1; {
		case !l.rows.MatchString(load.Name()):
		case last >= 0 && setups[last].name == s.name:
			setups[last].loads = append(setups[last].loads, load)
		default:
			setups = append(setups, s)
		}
	}
	folder, err := os.MkdirTemp("", "bench")
	if err != nil {
		return failed(err, "apps")
	}
	defer os.RemoveAll(folder)
	emulator, err := patchedQEMU(folder)
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
	}
	for _, s := range setups {
		s.emulator = emulator
		rows = append(rows, l.measureSetup(ctx, s)...)
	}
	return rows
}

func (l *lab) measureSetup(ctx context.Context, s appSetup) (rows []Row) {
	console, err := l.run(ctx, s.ownRun())
	samples, failure := markedSamples(console)
	if err == nil && len(samples) != 2*len(s.loads) {
		err = fmt.Errorf("%w: %d marks for %d loads", ErrSilent, len(samples), len(s.loads))
	}
	if err = errors.Join(err, failure); err != nil {
		return failed(err, s.names()...)
	}
	own := s.costs(samples)
	if l.alone {
		for _, load := range s.loads {
			rows = append(rows, newRow(load.Name()+whole, unitTicks, own[load].ticks), newRow(load.Name()+": exits of 100", unitCount, 100*own[load].exits))
		}
		return rows
	}
	if console, err = l.run(ctx, s.bareRun()); err != nil {
		return failed(err, s.names()...)
	}
	bare := s.costs(apps.Samples(console))
	peer, runs, err := l.peerApps(ctx, s)
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench: the peer:", err)
	}
	for _, load := range s.loads {
		rows = append(rows, appRows(load.Name(), own[load], bare[load], peer[load])...)
	}
	return append(rows, newRow(s.name+": runs of the peer", unitCount, float64(runs)))
}

// appRows compares the cost of a transaction with the peer's. peer is zero if
// no run of the peer has finished.
func appRows(name string, own, bare, peer appCost) []Row {
	rows := []Row{newRow(name, unitTicks, own.ticks-bare.ticks), newRow(name+": exits of 100", unitCount, 100*own.exits), newRow(name+": bare", unitTicks, bare.ticks)}
	if peer == (appCost{}) {
		return append(rows, failed(errors.New("no run has finished"), name+": peer")...)
	}
	rows[0].holdToPeer(peer.ticks-bare.ticks, appTicks)
	rows[1].holdToPeer(100*peer.exits, appExits)
	return rows
}

// markedSamples reads Ringo's counters at each mark. It does not count kicks,
// which are returns to Go and not VM exits.
func markedSamples(console []byte) (samples []apps.Sample, err error) {
	all, err := metricsOf(console)
	for _, m := range events(all, eventMark) {
		s := apps.Sample{Busy: m.Ticks - m.Idle}
		for kind, n := range m.Exits {
			if kind != vcpu.KindKick.String() {
				s.Exits += n
			}
		}
		samples = append(samples, s)
	}
	return samples, err
}

// machine returns the emulated machine that all three systems use. drive gives
// the disk's content, as QEMU options.
func (s appSetup) machine(system, drive string) qemutests.Case {
	run := qemutests.Case{
		Name: "bench-" + s.name + system, About: "ticks and exits of transactions", Memory: "2G", Timeout: 8 * time.Minute,
		Args: []string{"-machine", "q35"}, Emulator: s.emulator,
		Script: qemutests.Expect(apps.Done), Forbid: []string{apps.Failed + `.*"\s`}, Exit: qemutests.Killed,
	}
	run.RealIdle = s.hasDisk()
	if s.hasDisk() {
		run.Args = append(run.Args, timedDisk(drive)...)
	}
	return run
}

// timedDisk is an NVMe disk whose writes and flushes take at least appDiskLatency: they also go to a null disk
// with that latency.
func timedDisk(drive string) []string {
	return []string{
		"-drive", "if=none,id=data,snapshot=on," + drive,
		"-blockdev", fmt.Sprintf("%s,node-name=delay,latency-ns=%d", emptyDrive, appDiskLatency.Nanoseconds()),
		"-drive", "if=none,id=d,driver=quorum,children.0=data,children.1=delay,vote-threshold=2,read-pattern=fifo",
		"-device", "nvme,drive=d,serial=1",
	}
}

var emptyDrive = fmt.Sprint("driver=null-co,read-zeroes=on,size=", 2*appDiskBytes)

func (s appSetup) bareRun() qemutests.Case {
	run := s.machine("-bare", emptyDrive)
	run.Kernel = kernelFile
	run.Initrd = s.initrd()
	run.Memory = appMemory
	run.Append = s.cmdline(apps.Both, "nvme0n1") + " bare=1"
	return run
}

func (s appSetup) ownRun() qemutests.Case {
	vm := func(role, devices string) string {
		return fmt.Sprintf("- {name: %s, tags: [metrics], machine: ringo-4, memory: %s, kernel: vmlinuz, initrd: initramfs, cmdline: %q, %s}\n", role, appMemory, s.cmdline(role, "vda"), devices)
	}
	run := s.machine("", emptyDrive)
	run.Append, run.Files = "metrics", map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: s.initrd()}}
	if !s.hasDisk() {
		const nic = "nics: [{network: lan}]"
		run.Config = "networks: [{name: lan}]\nvms:\n" + vm(apps.Client, nic) + vm(apps.Server, nic)
		return run
	}
	run.Config = "pools: [{name: main, device: nvme0n1}]\nvms:\n" + vm(apps.Both, "autostart: false, disks: [{volume: main/db}]")
	run.Script = append([]qemutests.Step{
		{Expect: "ringo>", Send: "pool create main\r"},
		{Expect: "^main: created", Send: fmt.Sprintf("volume create main/db %dM\rvm start %[2]s\rattach %[2]s\r", appDiskBytes>>20, apps.Both)},
	}, run.Script...)
	return run
}

func appProfiles(all map[string]profiled) {
	for _, load := range apps.Loads {
		s := setupOf(load)
		s.options = " endless=1"
		all[load.Name()] = profiled{run: s.ownRun(), ready: `"event":"` + eventMark, rest: 3 * time.Second, blocks: true, bytes: profileBytes}
	}
}
