package cases

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// driverVMs have NICs that Linux drives, in driver VMs. They are vmxnet3: under Linux, the e1000e of
// QEMU 7.2 can abort the emulator. Without LRO this vmxnet3 receives into one buffer only, of 3 KiB.
func driverVMs() []qt.Case {
	server := func(iommu string, args ...string) []string {
		return append([]string{"-machine", "q35", "-device", iommu}, args...)
	}
	guest := func(name, network, addresses string) string {
		return fmt.Sprintf(`
- {name: %s, memory: 192M, vcpus: 2, kernel: vmlinuz, initrd: initramfs, nics: [{network: %s, vlan: 5}],
   cmdline: "console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=network ringo.net=%s"}`, name, network, addresses)
	}
	raid := []string{"-device", "pcie-root-port,id=raid,chassis=1", "-device", "megasas-gen2,bus=raid"}
	return []qt.Case{
		{
			Name: "driver-vm-network", About: "guests in a VLAN with an MTU of 3000, through two driver VMs behind AMD-Vi",
			SMP: 3, Memory: "2G", Timeout: 10 * time.Minute, Exit: qt.Killed, Drivers: true, Append: "driver-vm=vmxnet3",
			Args: server("amd-iommu,intremap=on", // on the root bus: behind a root port QEMU 7.2 fails their DMA
				"-netdev", "hubport,id=a,hubid=0", "-device", "vmxnet3,netdev=a",
				"-netdev", "hubport,id=b,hubid=0", "-device", "vmxnet3,netdev=b"),
			Files: map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-test.cpio"}},
			Config: "networks: [{name: lan, uplinks: [eth0], mtu: 3000}, {name: far, uplinks: [eth1], mtu: 3000}]\nvms:" +
				guest("a", "lan", "10.0.0.1/24,10.0.0.2") + guest("b", "far", "10.0.0.2/24,10.0.0.1"),
			Script: []qt.Step{
				{Expect: "NIC eth0: .* driver vmxnet3 in driver-"}, {Expect: "NIC eth1: .* driver vmxnet3 in driver-"},
				{Expect: "RINGO-CHECK network PASS"}, {Expect: "RINGO-GUEST-DONE failed=0"},
				{Expect: "ringo>", Send: "attach b\r"}, {Expect: "RINGO-CHECK network PASS"},
			},
			Forbid: []string{"was not given", "has failed"},
		},
		{
			Name: "driver-vm-bond", About: "an LACP bond over two driver VMs follows their links, and survives a kill of each and a new MTU",
			SMP: 3, Memory: "2G", Timeout: 10 * time.Minute, Exit: qt.Killed, Drivers: true, Append: "driver-vm=vmxnet3",
			Args: server(vtd[1]), PartnerCables: 2, PartnerNIC: "vmxnet3", Manage: killBondedDrivers,
			Forbid: []string{"has not taken the MTU", "has not come back"},
			Config: `
node: {name: "{node}"}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
  - {name: bonded, uplinks: [eth1, eth2], bond: lacp, lacp-rate: fast, addresses: 192.168.1.2/24}
`,
		},
		{
			Name: "driver-vm-no-iommu", About: "without an IOMMU the log names the firmware's setting", Exit: qt.Killed, Drivers: true, Config: "vms: []",
			Args:   slices.Concat([]string{"-machine", "q35"}, raid),
			Script: qt.Expect(`the RAID adapter 0000:01:00\.0 \(1000:0079\) is not used: it needs a driver VM, but .*VT-d`),
		},
		{
			Name: "driver-vm-no-pack", About: "without a pack the log says where it goes", Exit: qt.Killed, Config: "vms: []",
			Args:   server(vtd[1], raid...),
			Script: qt.Expect(`the RAID adapter .* needs a driver VM, but the node has no driver pack; append ringo\.drivers`),
		},
	}
}

func killBondedDrivers(ctx context.Context, nodes []*qt.Managed) error {
	n, linux := nodes[0], nodes[0].Partner
	type step = func() error
	run := func(command string) step { return func() error { return linux.Run(command) } }
	tell := func(command string) step { return func() error { return n.Tell(command) } }
	await := func(states string) step { return func() error { return awaitBond(ctx, n, states) } }
	carry := func(members ...bool) step { return func() error { return carriesOn(ctx, n, members) } }
	kill := func(name string) step { return func() error { return n.Node().RestartDriverVM(ctx, name) } }
	logs := func(pattern string) step { return func() error { return n.AwaitLog(ctx, pattern) } }
	edit := func(old, now, warning string) step {
		return func() error { return editNetworks(ctx, n, old, now, warning) }
	}
	// The partner keeps its link, so it sends to the dead member until LACP times out.
	connect := run("connect 192.168.1.2:443 48 2m")
	for i, f := range []step{
		func() error { return n.AwaitAPI(ctx) },
		run("create bond0 802.3ad 192.168.1.1 eth0 eth1"), await("active active"), carry(true, true),

		tell("set_link nic0 off"), run("down eth0"), await("down active"), carry(false, true),
		tell("set_link nic0 on"), run("up eth0"), await("active active"),

		kill("driver-0000:01:00.0"), await("down active"), connect, await("active active"), carry(true, true),
		kill("driver-0000:02:00.0"), await("active down"), connect, await("active active"), carry(true, true),
		func() error {
			all, err := n.Node().DriverVMs(ctx)
			if err == nil && (len(all) != 2 || all[0].Failures != 1 || all[1].Failures != 1) {
				err = fmt.Errorf("each driver VM should have failed once: %+v", all)
			}
			return err
		},

		edit("lacp-rate: fast", "lacp-rate: fast, mtu: 3000", ""),
		logs("eth1 leaves the bond .* MTU 3000"), logs("eth2 leaves the bond .* MTU 3000"),
		await("active active"), carry(true, true),
		edit("[eth1, eth2], bond: lacp, lacp-rate: fast, mtu: 3000", "[eth1], mtu: 4000", "its only link, eth1, goes down"),
		logs("its only link, eth1, goes down .* MTU 4000"),
	} {
		if err := f(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// editNetworks replaces a piece of the node's ringo.yaml, and waits for the change. The answer must have the
// warning, or none if that is empty.
func editNetworks(ctx context.Context, n *qt.Managed, old, now, warning string) error {
	last, err := n.Settings().Get(ctx)
	if err != nil {
		return err
	}
	if !strings.Contains(last.Text, old) {
		return fmt.Errorf("ringo.yaml lacks %q:\n%s", old, last.Text)
	}
	var done v1.Settings
	if err := n.Do(ctx, http.MethodPut, "/v1/settings", last.Version, v1.NewSettings{Text: strings.Replace(last.Text, old, now, 1)}, &done); err != nil {
		return err
	}
	if !strings.Contains(done.Warning, warning) || warning == "" && done.Warning != "" {
		return fmt.Errorf("the warning is %q, expected %q", done.Warning, warning)
	}
	return n.AwaitLog(ctx, "network bonded: changed")
}
