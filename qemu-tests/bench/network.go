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
	rows := networkRows(l.run(ctx, networkRun(networkTrips, direct)))
	for _, way := range []networkWay{throughRules, throughNAT} {
		rows = append(rows, overhead(rows[0], networkRows(l.run(ctx, networkRun(networkTrips, way)))[0], way))
	}
	return rows
}

// networkWay says what lies on the path between the two guests. It is the
// suffix of its row's name.
type networkWay string

const (
	direct       networkWay = ""
	throughRules networkWay = "-rules" // firewall rules on both NICs, in both directions
	throughNAT   networkWay = "-nat"
)

// overhead gives the round trip of an established connection a budget relative
// to the plain round trip.
func overhead(plain, r Row, way networkWay) Row {
	r.Name += string(way)
	if plain.Problem == "" && r.Problem == "" {
		r.hold(budget{must: 1.10 * plain.Value, aim: 1.03 * plain.Value})
	}
	return r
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

// networkRun boots two guests. The first one measures, and has the console.
func networkRun(trips int, way networkWay) qemutests.Case {
	config, networks, addresses := "networks: [{name: lan}]\n", [2]string{"lan", "lan"}, [2]string{"10.0.0.2", "10.0.0.1"}
	switch way {
	case throughRules:
		config += "firewall-groups:\n- name: many\n  tags: [bench]\n  in:\n" + manyRules("from") + "  out:\n" + manyRules("to")
	case throughNAT:
		config, networks[0], addresses[0] = natNetworks, "lab", "10.9.0.2"
	}
	config += "vms:\n"
	for i := range 2 {
		config += fmt.Sprintf("- name: guest%d\n  tags: [bench]\n  machine: ringo-3\n  memory: 192M\n  kernel: vmlinuz\n  initrd: initramfs\n  nics: [{network: %s}]\n"+
			"  cmdline: %s ringo.test=network-speed ringo.net=%s/24,%s ringo.speed=%d,%d\n", 2-i, networks[i], guestCmdline, addresses[i], addresses[1-i], networkMiB, trips)
	}
	return qemutests.Case{
		Name: "bench-network" + string(way), About: "ticks of packets from guest to guest", Timeout: 4 * time.Minute,
		Config: config,
		Files:  map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: guestInitrd}},
		Script: qemutests.Expect(`bench `+rowRoundTrip+` \d+`, `RINGO-GUEST-DONE`),
		Exit:   qemutests.Killed,
	}
}
