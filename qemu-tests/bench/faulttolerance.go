package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/apps"
	"ringo/qemu-tests/pathspeed"
)

// rowPauseGrowth is the checkpoint pause of an idle guest with 16 GiB, in
// percent of the pause with 256 MiB.
const rowPauseGrowth = "ft-idle-16g-pause: of 256 MiB"

// ftLoad is what a fault-tolerant Linux does in one run of the test image.
type ftLoad struct {
	name, initrd, cmdline string
	figures               []ftFigure // in addition to ftCheckpoints
}

// ftFigure names a figure that the test image prints, in thousandths of its
// unit.
type ftFigure struct{ name, unit string }

var (
	ftCheckpoints = []ftFigure{{"pause", unitMicros}, {"rate", unitPerSecond}, {"traffic", unitKBPerSecond}}
	ftSlowdown    = []ftFigure{{"slowdown", unitPercent}}
	// ftTransactions adds the time of a round with a secondary.
	ftTransactions = []ftFigure{{"slowdown", unitPercent}, {"round", unitMicros}}

	ftLoads = []ftLoad{
		{"idle", "web", "", nil},
		{"idle-16g", "web", "", nil},
		{"request", "web", "loads=redis-1", []ftFigure{{"median", unitMicros}, {"p99", unitMicros}}},
		{"compute", "web", "work=" + apps.Compute, ftSlowdown},
		{"postgres", apps.Postgres, "loads=postgres-1 work=" + apps.Postgres, ftSlowdown},
		{"remote-postgres", apps.Postgres, "loads=postgres-1", ftTransactions},
		// No journal of the VM's writes could save more than commits that do not wait for the disk at all.
		{"remote-postgres-async", apps.Postgres, "loads=postgres-1 commit=off", ftTransactions},
	}
)

func (f ftLoad) row(figure ftFigure) string { return "ft-" + f.name + "-" + figure.name }

func (f ftLoad) run(options string) qemutests.Case {
	cmdline := fmt.Sprintf("%s mitigations=off tsc=reliable cryptomgr.notests role=%s disk=vda %s", guestCmdline, apps.Repeat, f.cmdline)
	return qemutests.Case{
		Name: "bench-ft-" + f.name, About: "cost of fault tolerance", Timeout: 8 * time.Minute, Memory: "3G",
		Image: "ringo-test", Append: "seed=1 test=fault-tolerance load=" + f.name + options,
		Config: fmt.Sprintf("vms: [{name: guest, memory: 256M, kernel: vmlinuz, initrd: initramfs, cmdline: %q}]", cmdline),
		Files:  map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: appSetup{name: f.initrd}.initrd()}},
		Script: qemutests.Expect("verdict: PASS"), Forbid: []string{apps.Failed + `.*"\s`, `FAIL .*\n`}, Exit: qemutests.Killed,
	}
}

// faultTolerance compares a VM that has a secondary with the same VM without
// one.
func (l *lab) faultTolerance(ctx context.Context) (rows []Row) {
	for _, load := range ftLoads {
		all := slices.Concat(load.figures, ftCheckpoints)
		if !slices.ContainsFunc(all, func(f ftFigure) bool { return l.rows.MatchString(load.row(f)) }) {
			continue
		}
		printed := l.figures(ctx, load.run(""))
		for _, f := range all {
			if v, err := printed.of(f.name); err != nil || printed.err != nil {
				rows = append(rows, failed(cmp.Or(err, printed.err), load.row(f))...)
			} else {
				rows = append(rows, newRow(load.row(f), f.unit, v/1000))
			}
		}
	}
	small, _ := figures{rows: rows}.of("ft-idle-pause")
	if large, _ := (figures{rows: rows}).of("ft-idle-16g-pause"); small > 0 && large > 0 {
		rows = append(rows, newRow(rowPauseGrowth, unitPercent, 100*large/small))
	}
	return rows
}

func ftProfiles(all map[string]profiled) {
	for _, load := range ftLoads {
		p := profiled{run: load.run(" endless"), ready: pathspeed.Endless, blocks: true}
		if load.name == apps.Compute {
			p.bytes = longProfile
		}
		all["ft-"+load.name] = p
	}
}
