package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
)

// Files of the build folder for the cluster's data path.
const (
	pathImage  = "ringo-path"
	pathInitrd = "cache/initramfs-path.cpio"
)

// emptyDisk are QEMU's arguments for an NVMe disk.
var emptyDisk = []string{"-drive", "if=none,driver=null-co,size=256M,read-zeroes=on,snapshot=on,id=own", "-device", "nvme,drive=own,serial=own"}

// ringoRun boots Ringo's data path as one of the machines of a link.
func (k link) ringoRun(name string, machine int, options string) qemutests.Case {
	s := k.run(name, machine, options)
	s.Image = pathImage
	s.Config = fmt.Sprintf("networks:\n- {name: lan, uplinks: [eth0], mtu: %d, addresses: [%s/24]}\n", k.mtu, pathspeed.Address(machine))
	return s
}

// linuxRun boots Linux in its place.
func (k link) linuxRun(name string, machine int, options string) qemutests.Case {
	s := k.run(name+"-linux", machine, options)
	s.Kernel, s.Initrd = kernelFile, pathInitrd
	s.Append += fmt.Sprintf(" mtu=%d %s mitigations=off tsc=reliable cryptomgr.notests ipv6.disable=1", k.mtu, guestCmdline)
	return s
}

func (k link) run(name string, machine int, options string) qemutests.Case {
	return qemutests.Case{
		Name: "bench-" + name, About: "ticks of the cluster's data path", Timeout: 5 * time.Minute, Memory: "512M",
		Append: options + " address=" + pathspeed.Address(machine), Args: k.args(machine), Icount: true, RealIdle: true,
		Script: qemutests.Expect(pathspeed.Done), Forbid: []string{pathspeed.Failed + ".*", "lost the path.*"}, Exit: qemutests.Killed,
	}
}

// accompany runs a machine that serves another, until end is called. Its log tells of a failure.
func (l *lab) accompany(ctx context.Context, s qemutests.Case) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { _, _ = l.run(ctx, s) })
	return func() {
		cancel()
		running.Wait()
	}
}

// figures are the rows that a machine has printed, and why some may be missing.
type figures struct {
	rows []Row
	err  error
}

func figuresIn(console []byte, failure error) figures {
	rows, err := exitRows(console)
	return figures{rows, errors.Join(failure, err)}
}

func (l *lab) figures(ctx context.Context, s qemutests.Case) figures { return figuresIn(l.run(ctx, s)) }

func (f figures) of(name string) (float64, error) {
	i := slices.IndexFunc(f.rows, func(r Row) bool { return r.Name == name })
	if i < 0 {
		return 0, errors.Join(ErrSilent, f.err)
	}
	return f.rows[i].Value, nil
}

// besideLinux makes a row of the figure that both systems call name. It must take no more than
// Linux, and aims at a part of that. linux is nil if that was not to be measured.
func besideLinux(row, name string, own figures, linux *figures, aim float64) []Row {
	ticks, err := own.of(name)
	if err != nil {
		return failed(err, row)
	}
	r := newRow(row, unitTicks, ticks)
	if linux == nil {
		return []Row{r}
	}
	theirs, err := linux.of(name)
	if err != nil {
		return append([]Row{r}, failed(err, row+": on Linux")...)
	}
	r.hold(budget{must: theirs, aim: aim * theirs})
	r.compare(theirs)
	return []Row{r}
}
