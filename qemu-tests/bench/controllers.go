package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/peer"
	"ringo/qemu-tests/tiny"
)

// controller is an emulated disk controller or NIC, to which a tiny guest gives one request at a time.
type controller struct {
	row     string // also the name of the peer's job
	config  string // the end of ringo.yaml
	devices string // of the peer's QEMU
	guest   func(row string, requests int) []byte
}

const rowVirtioBlock, rowVirtioSCSI = "virtio-blk-read", "virtio-scsi-read"

var controllers = []controller{
	{"emulated-nvme-read", ramDiskOn("nvme"), "-device nvme,serial=1,drive=d", tiny.NVMeBench},
	{"emulated-ahci-read", ramDiskOn("sata"), "-device ide-hd,bus=ide.0,drive=d", tiny.AHCIBench},
	{rowVirtioBlock, ramDiskOn("virtio"), "-device virtio-blk-pci,disable-legacy=on,drive=d", tiny.VirtioBlockBench},
	{rowVirtioSCSI, ramDiskOn("virtio-scsi"), "-device virtio-scsi-pci,disable-legacy=on -device scsi-hd,drive=d", tiny.VirtioSCSIBench},
	{"pvscsi-read", ramDiskOn("pvscsi"), "-device pvscsi -device scsi-hd,drive=d", tiny.PVSCSIBench},
	{
		"vmxnet3-send", "  nics: [{network: lan, model: vmxnet3, mac: '" + tiny.BenchMAC + "'}]\nnetworks: [{name: lan}]\n",
		"-netdev hubport,id=n,hubid=0 -device vmxnet3,netdev=n,romfile=,mac=" + tiny.BenchMAC, tiny.Vmxnet3Bench,
	},
}

func ramDiskOn(bus string) string { return "  disks: [{ram: 64M, bus: " + bus + "}]\n" }

const controllerRequests = 2000

// What a request may take of what the peer takes.
const controllerMust, controllerAim = 0.5, 0.25

// scsiAgainstBlock is what a read by virtio-scsi may take of one by virtio-blk.
const scsiAgainstBlock = 1.2

// controllers measures a request to each. A second run has twice as many, so that the difference shows their exits.
func (l *lab) controllers(ctx context.Context) (rows []Row) {
	ticks := map[string]float64{}
	for _, c := range controllers {
		console, failure := l.run(ctx, c.run(controllerRequests))
		longer, _ := l.run(ctx, c.run(2*controllerRequests))
		row := c.read(console, failure)
		rows = append(rows, row, c.exitsRow(console, longer))
		ticks[c.row] = row.Value
	}
	if ticks[rowVirtioBlock] > 0 && ticks[rowVirtioSCSI] > 0 {
		rows = append(rows, newRow(rowSCSIAgainstBlock, unitPercent, 100*ticks[rowVirtioSCSI]/ticks[rowVirtioBlock]))
	}
	return rows
}

const rowSCSIAgainstBlock = rowVirtioSCSI + ": of virtio-blk's"

func (c controller) read(console []byte, failure error) Row {
	return pickRows(console, failure, []string{c.row}, func(name string) string { return name })[0]
}

func (c controller) exitsName() string { return c.row + ": exits" }

func (c controller) exitsRow(shorter, longer []byte) Row {
	var totals [2]uint64
	for i, console := range [][]byte{shorter, longer} {
		all, _ := metricsOf(console)
		end, err := event(all, eventEnd)
		if err != nil {
			return failed(err, c.exitsName())[0]
		}
		for n := range maps.Values(end.Exits) {
			totals[i] += n
		}
	}
	return newRow(c.exitsName(), unitCount, exitsOfRequest(totals[0], totals[1]))
}

// exitsOfRequest takes the exits of the two runs. The guest warms up with an eighth more requests. The rounding removes the
// host's timer interrupts.
func exitsOfRequest(shorter, longer uint64) float64 {
	return math.Round((float64(longer) - float64(shorter)) / (controllerRequests * 9 / 8))
}

func (c controller) run(requests int) qemutests.Case {
	return qemutests.Case{
		Name: "bench-" + c.row, About: "ticks of a request to an emulated device", Timeout: 2 * time.Minute,
		Append: "metrics", Config: tinyConfig + "  machine: ringo-3\n" + c.config,
		Files:  map[string]qemutests.Source{"guest": {Bytes: func() []byte { return c.guest(c.row, requests) }}},
		Script: qemutests.Expect(`\[tiny: `),
		Exit:   qemutests.Killed,
	}
}

// longerJob names the peer's second run.
func (c controller) longerJob() string { return c.row + "-twice" }

// controllerJobs are the peer's, whose guests it adds to files.
func controllerJobs(files map[string][]byte) (jobs []peer.Job) {
	const disk = "-drive if=none,id=d,driver=null-co,size=64M,read-zeroes=on "
	for _, c := range controllers {
		for i, name := range []string{c.row, c.longerJob()} {
			files[name] = c.guest(c.row, (i+1)*controllerRequests)
			// Without a port that ends it, the VM is still there when its exits are read.
			args := strings.Fields("-m 16M -kernel /" + name + " " + disk + c.devices)
			jobs = append(jobs, peer.Job{Name: name, Args: args, Until: "bench " + c.row + ` \d+\n`})
		}
	}
	return jobs
}

// controllers adds the peer's figures.
func (f peerFigures) controllers(job func(name string) peer.Part) (err error) {
	for _, c := range controllers {
		shorter, longer := job(c.row), job(c.longerJob())
		r := c.read(shorter.Console, nil)
		if r.Problem != "" {
			err = errors.Join(err, errors.New(r.Problem))
			continue
		}
		f[c.row] = r.Value
		if longer.Exits > shorter.Exits {
			f[c.exitsName()] = exitsOfRequest(shorter.Exits, longer.Exits)
		} else {
			err = errors.Join(err, fmt.Errorf("%w: the peer has not counted the exits of %s", ErrSilent, c.row))
		}
	}
	return err
}

// controllerBudgets follow from the peer's figures.
func (f peerFigures) controllerBudgets() []budget {
	budgets := []budget{{rowSCSIAgainstBlock, unitPercent, 100 * scsiAgainstBlock, none}}
	for _, c := range controllers {
		if ticks, ok := f[c.row]; ok {
			budgets = append(budgets, budget{c.row, unitTicks, controllerMust * ticks, controllerAim * ticks})
		}
		if exits, ok := f[c.exitsName()]; ok {
			budgets = append(budgets, budget{c.exitsName(), unitCount, exits, none})
		}
	}
	return budgets
}
