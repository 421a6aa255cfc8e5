package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
	"ringo/storage/iscsi/iscsitest"
)

// sanAim is the part of Linux's cost that an initiator aims at.
const sanAim = 0.5

// The LUNs of tgt, which are sparse: one for each copy of the pools' volumes on a SAN.
const (
	tgtLUNs  = 4
	lunBytes = 256 << 20
)

// transport is a protocol of a SAN, and the job that measures it.
type transport struct {
	name  string
	serve func(build string) (target string, stop func(), err error)
	aim   float64
}

var (
	overISCSI = transport{"iscsi", serveTgt, sanAim}
	overNVMe  = transport{"nvme-tcp", serveNVMet, sanAim}
	overNFS   = transport{"nfs", serveNFS, 0.6}
)

func (t transport) on(k link) string { return fmt.Sprint(t.name, "-", k.mtu) }

func (t transport) options(target string, loads []string) string {
	return fmt.Sprintf("job=%s target=%s loads=%s", t.name, target, strings.Join(loads, ","))
}

// start makes a link for some machines, with the target on it.
func (t transport) start(build string, k link, machines int) (target string, stop func(), err error) {
	remove, err := k.connect(machines)
	if err != nil {
		return "", nil, err
	}
	target, end, err := t.serve(build)
	if err != nil {
		remove()
		return "", nil, err
	}
	return target, func() {
		end()
		remove()
	}, nil
}

// measure returns the host's cost of a request, on each link.
func (t transport) measure(l *lab, ctx context.Context) (rows []Row) {
	for _, k := range links {
		loads := l.chosenLoads(t.on(k))
		if loads == nil {
			continue
		}
		own, linux := t.measureLink(ctx, l, k, loads)
		for _, load := range loads {
			rows = append(rows, besideLinux(t.on(k)+"-"+load, load, own, linux, t.aim)...)
		}
	}
	return rows
}

// chosenLoads are the loads whose rows, which begin with prefix, are to be measured.
func (l *lab) chosenLoads(prefix string) (names []string) {
	for _, load := range pathspeed.Loads {
		if l.rows.MatchString(prefix + "-" + load.Name) {
			names = append(names, load.Name)
		}
	}
	return names
}

func (t transport) measureLink(ctx context.Context, l *lab, k link, loads []string) (own figures, linux *figures) {
	target, stop, err := t.start(l.Build, k, 1)
	if err != nil {
		return figures{err: err}, nil
	}
	defer stop()
	options := t.options(target, loads)
	own = l.figures(ctx, k.ringoRun(t.on(k), 1, options))
	if !l.alone {
		peer := k.linuxRun(t.on(k), 1, options)
		if t.name == "nfs" {
			peer.Initrd = nfsInitrd
			if peer.Kernel, err = l.packKernel(); err != nil {
				return own, &figures{err: err}
			}
		}
		linux = new(l.figures(ctx, peer))
	}
	return own, linux
}

// profiles are the loads of Ringo's initiator.
func (t transport) profiles(all map[string]profiled) {
	for _, k := range links {
		for _, load := range pathspeed.Loads {
			all[t.on(k)+"-"+load.Name] = pathProfile(load.Name, func(_ context.Context, l *lab) (qemutests.Case, func(), error) {
				target, stop, err := t.start(l.Build, k, 1)
				return k.ringoRun(t.on(k), 1, t.options(target, []string{load.Name})+" endless"), stop, err
			})
		}
	}
}

// serveTgt starts tgt with its default parameters and both digests.
func serveTgt(build string) (target string, stop func(), err error) {
	dir, err := os.MkdirTemp("", "ringo-san")
	if err != nil {
		return "", nil, err
	}
	t, err := iscsitest.StartTgt(build, dir, lunBytes)
	if err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	stop = func() {
		t.Close()
		_ = os.RemoveAll(dir)
	}
	err = t.Run("--op new --mode portal --param portal=" + net.JoinHostPort(pathspeed.TargetAddress, pathspeed.ISCSIPort))
	for lun := 2; lun <= tgtLUNs; lun++ {
		file := fmt.Sprint(dir, "/disk", lun)
		err = errors.Join(err, os.WriteFile(file, nil, 0o600), os.Truncate(file, lunBytes),
			t.Run(fmt.Sprintf("--op new --mode logicalunit --tid 1 --lun %d -b %s", lun, file)),
			t.Run(fmt.Sprintf("--op update --mode logicalunit --tid 1 --lun %d --params thin_provisioning=1", lun)))
	}
	if err != nil {
		stop()
		return "", nil, err
	}
	return t.Name, stop, nil
}
