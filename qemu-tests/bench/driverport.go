package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
)

const driverPortRows = "driver-port"

// portBudget is for what a MiB takes through a driver VM beyond a native driver.
var portBudget = budget{must: 1_500_000, aim: 800_000}

var portLoads = []string{pathspeed.SendMiB, pathspeed.ReceiveMiB}

// nicLink is a link by QEMU's 82574L, which both Ringo and the driver pack drive, with its offloads.
type nicLink struct{ link }

var nicLinks = []nicLink{{link{1500, true}}, {link{9000, true}}}

func (n nicLink) prefix() string { return fmt.Sprint(driverPortRows, "-", n.mtu) }

// plug puts the NIC, behind an IOMMU, in the place of a run's virtio-net. Ringo uses its TSO only
// if it has a subsystem ID.
func (n nicLink) plug(s qemutests.Case) qemutests.Case {
	s.Memory = "1G"
	s.Args = slices.Concat(cardMachine, tapArgs(1), []string{"-device", "e1000e,subsys=1,bus=p1,netdev=path,romfile="})
	return s
}

func (n nicLink) nativeRun(options string) qemutests.Case {
	return n.plug(n.ringoRun(n.prefix()+"-native", 1, "job=tcp "+options))
}

func (n nicLink) driverVMRun(options string) qemutests.Case {
	s := n.plug(n.ringoRun(n.prefix(), 1, "job=tcp nics=driver-vm "+options))
	s.Drivers = true
	return s
}

func (n nicLink) directRun(options string) qemutests.Case {
	s := n.plug(n.linuxRun(n.prefix(), 1, "job=tcp driver=e1000e "+options+" "+cardCmdline))
	s.Kernel, s.Initrd = cardKernel, cardInitrd
	return s
}

// serve makes the link, with the other end of the loads on it.
func (n nicLink) serve() (stop func(), err error) {
	remove, err := n.connect(1)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", net.JoinHostPort(pathspeed.TargetAddress, pathspeed.TCPPort))
	if err != nil {
		remove()
		return nil, err
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go pathspeed.ServeTCP(c)
		}
	}()
	return func() {
		l.Close()
		remove()
	}, nil
}

// driverPorts returns the cost of a MiB by TCP through a driver VM, beside Ringo's own driver and Linux.
func (l *lab) driverPorts(ctx context.Context) (rows []Row) {
	for _, n := range nicLinks {
		loads := slices.DeleteFunc(slices.Clone(portLoads), func(load string) bool { return !l.rows.MatchString(n.prefix() + "-" + load) })
		if len(loads) > 0 {
			rows = append(rows, l.driverPort(ctx, n, loads)...)
		}
	}
	return rows
}

func (l *lab) driverPort(ctx context.Context, n nicLink, loads []string) (rows []Row) {
	stop, err := n.serve()
	if err != nil {
		return failed(err, n.prefix())
	}
	defer stop()
	options := "loads=" + strings.Join(loads, ",")
	own, native, linux := l.figures(ctx, n.driverVMRun(options)), l.figures(ctx, n.nativeRun(options)), figures{}
	if !l.alone {
		if linux.err = l.unpackDrivers(); linux.err == nil {
			linux = l.figures(ctx, n.directRun(options))
		}
	}
	for _, load := range loads {
		row := n.prefix() + "-" + load
		ticks, err := own.of(load)
		if err != nil {
			rows = append(rows, failed(err, row)...)
			continue
		}
		r := newRow(row, unitTicks, ticks)
		if theirs, err := linux.of(load); err == nil {
			r.compare(theirs)
		} else if !l.alone {
			rows = append(rows, failed(err, row+": on Linux")...)
		}
		rows = append(rows, r)
		base, err := native.of(load)
		if err != nil {
			rows = append(rows, failed(err, row+": native")...)
			continue
		}
		beyond := newRow(row+": beyond native", unitTicks, ticks-base)
		beyond.hold(portBudget)
		rows = append(rows, newRow(row+": native", unitTicks, base), beyond)
	}
	return rows
}

func driverPortProfiles(all map[string]profiled) {
	for _, n := range nicLinks {
		for _, load := range portLoads {
			all[n.prefix()+"-"+load] = profiled{ready: pathspeed.Endless, bytes: longProfile / 2, start: func(context.Context, *lab) (qemutests.Case, func(), error) {
				stop, err := n.serve()
				return n.driverVMRun("loads=" + load + " endless"), stop, err
			}}
		}
	}
}
