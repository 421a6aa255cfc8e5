package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/peer"
	"ringo/qemu-tests/tiny"
)

// controller is an emulated disk controller, from which a tiny guest reads.
type controller struct {
	row    string // also the name of the peer's job
	bus    string // in ringo.yaml
	device string // of the peer's QEMU
	guest  func(row string, reads int) []byte
}

var controllers = []controller{
	{"emulated-nvme-read", "nvme", "nvme,serial=1", tiny.NVMeBench},
	{"emulated-ahci-read", "sata", "ide-hd,bus=ide.0", tiny.AHCIBench},
}

const controllerReads = 2000

// What a read may take of what the peer takes.
const controllerMust, controllerAim = 0.5, 0.25

// controllers measures a read of 4 KiB by each.
func (l *lab) controllers(ctx context.Context) (rows []Row) {
	for _, c := range controllers {
		rows = append(rows, c.read(l.run(ctx, c.run(controllerReads))))
	}
	return rows
}

func (c controller) read(console []byte, failure error) Row {
	return pickRows(console, failure, []string{c.row}, func(name string) string { return name })[0]
}

func (c controller) run(reads int) qemutests.Case {
	return qemutests.Case{
		Name: "bench-" + c.row, About: "ticks of a read from an emulated controller", Timeout: 2 * time.Minute,
		Config: tinyConfig + "  machine: ringo-3\n  disks: [{ram: 64M, bus: " + c.bus + "}]\n",
		Files:  map[string]qemutests.Source{"guest": {Bytes: func() []byte { return c.guest(c.row, reads) }}},
		Script: qemutests.Expect(`\[tiny: `),
		Exit:   qemutests.Killed,
	}
}

// controllerJobs are the peer's, whose guests it adds to files.
func controllerJobs(files map[string][]byte) (jobs []peer.Job) {
	for _, c := range controllers {
		files[c.row] = c.guest(c.row, controllerReads)
		jobs = append(jobs, peer.Job{Name: c.row, Args: []string{
			"-m", "16M", "-device", fmt.Sprintf("isa-debug-exit,iobase=%#x,iosize=4", portCounter), "-kernel", "/" + c.row,
			"-drive", "if=none,id=d,driver=null-co,size=64M,read-zeroes=on", "-device", c.device + ",drive=d",
		}})
	}
	return jobs
}

// controllers adds the peer's figures.
func (f peerFigures) controllers(job func(name string) peer.Part) (err error) {
	for _, c := range controllers {
		if r := c.read(job(c.row).Console, nil); r.Problem != "" {
			err = errors.Join(err, errors.New(r.Problem))
		} else {
			f[c.row] = r.Value
		}
	}
	return err
}

// controllerBudgets follow from the peer's figures.
func (f peerFigures) controllerBudgets() (budgets []budget) {
	for _, c := range controllers {
		if ticks, ok := f[c.row]; ok {
			budgets = append(budgets, budget{c.row, unitTicks, controllerMust * ticks, controllerAim * ticks})
		}
	}
	return budgets
}
