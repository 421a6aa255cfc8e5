package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
)

// Names that the guest gives its rows, and what is measured.
const (
	rowTCP       = "net-tcp-mib"
	rowRoundTrip = "net-round-trip"

	networkMiB   = 32
	networkTrips = 3000
)

// networks measures two guests that talk: all ticks between one's request and its
// answer, the guests' own included.
func (l *lab) networks(ctx context.Context) []Row {
	return networkRows(l.run(ctx, networkRun(networkTrips)))
}

// networkRows reads the console of the guest that asks.
func networkRows(console []byte, failure error) []Row {
	all, err := exitRows(console)
	var rows []Row
	for _, name := range []string{rowRoundTrip, rowTCP} {
		i := slices.IndexFunc(all, func(r Row) bool { return r.Name == name })
		switch {
		case i < 0:
			rows = append(rows, failed(errors.Join(fmt.Errorf("%w: no row %s", ErrSilent, name), err, failure), name)...)
		case name == rowTCP:
			rows = append(rows, newRow(name, unitMTicks, all[i].Value/million))
		default:
			rows = append(rows, all[i])
		}
	}
	return rows
}

// networkCmdline is the command line of guest 1, which answers, or 2, which measures.
func networkCmdline(guest, trips int) string {
	return fmt.Sprintf("%s ringo.test=network-speed ringo.net=10.0.0.%d/24,10.0.0.%d ringo.speed=%d,%d",
		guestCmdline, guest, 3-guest, networkMiB, trips)
}

// networkRun boots the two guests. The console is that of the first.
func networkRun(trips int) qemutests.Case {
	config := "networks: [{name: lan}]\nvms:\n"
	for _, guest := range []int{2, 1} {
		config += fmt.Sprintf("- name: guest%d\n  machine: ringo-3\n  memory: 192M\n  kernel: vmlinuz\n  initrd: initramfs\n  nics: [{network: lan}]\n  cmdline: %s\n",
			guest, networkCmdline(guest, trips))
	}
	return qemutests.Case{
		Name: "bench-network", About: "ticks of packets from guest to guest", Timeout: 4 * time.Minute,
		Config: config,
		Files:  map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: guestInitrd}},
		Script: qemutests.Expect(`bench `+rowRoundTrip+` \d+`, `RINGO-GUEST-DONE`),
		Exit:   qemutests.Killed,
	}
}
