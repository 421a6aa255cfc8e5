package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
)

const (
	connectionRows  = "connections"
	netfilterInitrd = "cache/initramfs-netfilter.cpio"
	connectionAim   = 0.5
)

// connections measures what the firewall and NAT add to the handshake of a new
// connection. It compares that with what nftables adds to Linux's bridge.
func (l *lab) connections(ctx context.Context) (rows []Row) {
	run := func(s qemutests.Case) figures {
		s.About = "ticks of new connections"
		s.Timeout = 5 * time.Minute
		s.Memory = "512M"
		s.Icount = true
		s.RealIdle = true
		s.Script, s.Forbid, s.Exit = qemutests.Expect(pathspeed.Done), []string{pathspeed.Failed + ".*"}, qemutests.Killed
		return beyondBridged(l.figures(ctx, s))
	}
	const job = "job=connections"
	own := run(qemutests.Case{Name: "bench-connections", Image: pathImage, Config: connectionsConfig(), Append: job})
	var linux *figures
	if !l.alone {
		kernel, err := l.packKernel()
		if err != nil {
			return failed(err, connectionRows)
		}
		linux = new(run(qemutests.Case{
			Name: "bench-connections-linux", Kernel: kernel, Initrd: netfilterInitrd,
			Append: job + " " + guestCmdline + " mitigations=off tsc=reliable cryptomgr.notests ipv6.disable=1",
		}))
	}
	for _, way := range []string{pathspeed.Filtered, pathspeed.Translated} {
		rows = append(rows, besideLinux(way, way, own, linux, connectionAim)...)
	}
	return rows
}

// beyondBridged subtracts the cost of plain forwarding from each row. That also
// removes the cost of the measuring program.
func beyondBridged(all figures) figures {
	plain, err := all.of(pathspeed.Bridged)
	if err != nil {
		return figures{err: errors.Join(err, all.err)}
	}
	for i := range all.rows {
		all.rows[i].Value -= plain
	}
	return all
}

// manyRules returns pathspeed.FilterRules firewall rules in YAML. peer is the
// key for the remote end, "from" or "to". The last rule allows the benchmarks'
// port.
func manyRules(peer string) (text string) {
	for i := range pathspeed.FilterRules {
		subnet, port := pathspeed.FilterRule(i)
		text += fmt.Sprintf("  - {allow: [tcp/%d, udp/%[1]d], %s: %v}\n", port, peer, subnet)
	}
	return text
}

// natNetworks defines the NAT network lab, and its egress network lan.
var natNetworks = fmt.Sprintf("networks: [{name: lan, addresses: %v/24, roles: guests}, {name: lab, nat: 10.9.0.0/24, nat-via: lan}]\n", pathspeed.RouterIP)

func connectionsConfig() string {
	config := natNetworks + "firewall-groups:\n- name: many\n  in:\n" + manyRules("from") + "vms:\n"
	for i, keys := range []string{"lan", "lan", "lan", "lan, firewall: many", "lab", "lan"} {
		mac := pathspeed.HostMAC(pathspeed.Ways[i/2], i%2)
		config += fmt.Sprintf("- {name: vm%d, memory: 64M, firmware: bios, nics: [{network: %s, mac: '%v'}]}\n", i, keys, mac)
	}
	return config
}
