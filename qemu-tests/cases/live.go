package cases

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	"ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
	"ringo/testkit/tier"
)

// liveRestarts restart and update a node under a Linux guest, which checks its clocks, memory, disk and TCP connection.
func liveRestarts() []qt.Case {
	s := qt.Case{
		Name: "live", About: "a guest works on through live restarts, a live update, and one that falls back", SMP: 2, Memory: "1G",
		Timeout: time.Duration(tier.Pick(10, 10, 40)) * time.Minute, Exit: qt.Killed, Soak: true, Failing: true,
		Append: "live=on metrics", Updatable: true, LAN: true, Files: nodeFiles(), Args: nodeDisks(),
		Config: `
node: {name: "{node}", state: nvme1n1}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
  - {name: wire, uplinks: [eth1]}
pools:
  - {name: main, device: nvme2n1}
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error { return restartUnderGuest(ctx, nodes[0]) },
		Review: func(console []byte) error { return checkNoLeak(console, leakSlack) },
	}
	uefi := s
	uefi.Name, uefi.About, uefi.UEFI = "live-uefi", "the same after a boot by UEFI", true
	iommu := s
	iommu.Name, iommu.About = "live-iommu", "the same behind VT-d"
	iommu.Args = slices.Concat([]string{"-machine", "q35", "-device", "intel-iommu,intremap=on"}, s.Args)
	return []qt.Case{
		s, uefi, iommu, liveRestartBehindNAT(s), liveRestartOnVTx(), liveRestartWithDriverVMs(), liveRestartWithBondedDrivers(),
		plantedPanics(s), plantedUnderLocks(s),
	}
}

// liveRestartBehindNAT puts the guest of the case s into a NAT network.
func liveRestartBehindNAT(s qt.Case) qt.Case {
	s.Name, s.About, s.Soak = "live-nat", "a guest's connection through NAT outlasts live restarts", false
	s.Config = strings.Replace(s.Config, "{name: wire, uplinks: [eth1]}", `{name: wire, uplinks: [eth1], addresses: 10.9.0.2/24}
  - {name: inside, nat: 192.168.50.0/24, nat-via: wire}`, 1)
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		n := nodes[0]
		return inSteps(
			func() error { return startTravelerIn(ctx, n, "inside", "192.168.50.2/24") },
			func() error { return restartLive(ctx, n, "a", false) },
			func() error { return restartLive(ctx, n, "a", false) },
			func() error { return n.FinishGuest(ctx, traveler) },
		)
	}
	return s
}

// liveRestartOnVTx has two CPUs leave VMX operation, and enter it again.
func liveRestartOnVTx() qt.Case {
	var script []qt.Step
	for range tier.Pick(2, 2, 100) {
		script = append(script, qt.Step{Expect: "RINGO-STEP", Send: "\x1dnode live-restart\r"}, qt.Step{Expect: upLine.String()})
	}
	return qt.Case{
		Name: "bochs-live", About: "a guest works on through live restarts, on VT-x", Emulator: qt.Bochs, SMP: 2, Memory: "512M",
		Timeout: time.Duration(tier.Pick(10, 10, 120)) * time.Minute, Exit: qt.Killed, Append: "live=on metrics", USBDisk: true, Files: nodeFiles(),
		BochsHz: 100e6, // each start waits two seconds for the USB disk
		Config: `
node: {state: sda}
vms:
- name: web
  memory: 96M
  kernel: vmlinuz
  initrd: initramfs
  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=travel-vendors
  disks: [{ram: 8M}]
`,
		Script: append(script, qt.Step{Expect: "RINGO-STEP", Send: "\r"}, qt.Step{Expect: "RINGO-GUEST-DONE failed=0"}),
		Review: func(console []byte) error { // the console hides the log once it is attached to the guest again
			if boots := bytes.Count(console, []byte("RINGO-GUEST-UP")); boots != 1 {
				return fmt.Errorf("the guest has booted %d times", boots)
			}
			return checkNoLeak(console, 1<<20)
		},
	}
}

// traveler is the VM whose guest checks its clocks, memory, disk and TCP connection.
const traveler = "web"

func startTraveler(ctx context.Context, n *qt.Managed) error {
	return startTravelerIn(ctx, n, "wire", "10.9.0.2/24")
}

func startTravelerIn(ctx context.Context, n *qt.Managed, network, address string) error {
	vm := guestOn(traveler, v1.DefinedDisk{Volume: "main/web"}, "travel ringo.net="+address+","+qt.LANServer)
	vm.NICs[0].Network = network
	return inSteps(
		func() error { return n.AwaitAPI(ctx) },
		func() error { return n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil) },
		func() error {
			return n.Do(ctx, http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "main/web", Size: 8 << 20}, nil)
		},
		func() error { return n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil) },
		func() error { return n.Power(ctx, traveler, "start") },
	)
}

func restartUnderGuest(ctx context.Context, n *qt.Managed) error {
	return inSteps(
		func() error { return startTraveler(ctx, n) },
		func() error { return restartOften(ctx, n, tier.Pick(2, 3, 100)) },
		func() error { return n.SendImage(ctx, "ringo-test") }, // which panics in a live update
		func() error { return restartLive(ctx, n, "a", true) },
		func() error { return n.SendImage(ctx, "ringo") },
		func() error { return restartLive(ctx, n, "b", false) },
		func() error { return n.AwaitLog(ctx, `the new image of Ringo runs well`) },
		func() error { return restartLive(ctx, n, "b", false) },
		func() error { return n.FinishGuest(ctx, traveler) },
	)
}

func restartOften(ctx context.Context, n *qt.Managed, times int) error {
	for i := range times {
		if err := restartLive(ctx, n, "a", false); err != nil {
			return fmt.Errorf("restart %d: %w", i+1, err)
		}
	}
	return nil
}

var upLine = regexp.MustCompile(`ringo-metrics (\{"event":"up".*\})`)

// leakSlack is five times as much as the frames of drivers and page tables vary in QEMU. The records of one handover take
// 20 KiB, so a few restarts show it if they leak.
const leakSlack = 64 << 10

// checkNoLeak fails if a live start has fewer frames than the first in free memory, the Go program and the guest together.
func checkNoLeak(console []byte, slack uint64) error {
	starts := upLine.FindAllSubmatch(console, -1)
	if len(starts) < 3 {
		return fmt.Errorf("the console has only %d starts", len(starts))
	}
	var first uint64
	for i, line := range starts[1:] {
		var up struct{ Free, Heap, Memory, Tables uint64 }
		if err := json.Unmarshal(line[1], &up); err != nil {
			return err
		}
		known := up.Free + up.Heap + up.Memory + up.Tables
		first = cmp.Or(first, known)
		if known+slack < first {
			return fmt.Errorf("restart %d has leaked %d bytes", i+1, first-known)
		}
	}
	return nil
}

// restartLive lets the guest work, restarts the node, and checks which image has taken the guest over.
func restartLive(ctx context.Context, n *qt.Managed, slot string, fallsBack bool) error {
	if err := n.AwaitOutput(ctx, traveler, `RINGO-STEP`); err != nil {
		return err
	}
	now, err := keepOneVM(ctx, n)
	if err == nil && (now.LiveStart.FellBack != fallsBack || now.Slot != slot) {
		err = fmt.Errorf("the image in slot %s reports %+v", now.Slot, now.LiveStart)
	}
	return err
}

// keepOneVM restarts a node live, and fails unless its one VM continues.
func keepOneVM(ctx context.Context, n *qt.Managed) (v1.Node, error) {
	before, err := n.Node().Get(ctx)
	if err != nil {
		return before, err
	}
	task, err := n.Node().RestartLive(ctx, before.Version)
	if err != nil {
		return before, err
	}
	now, err := n.Node().AwaitLiveStart(ctx, before.Version, task.ID)
	if err == nil && (now.LiveStart == nil || now.LiveStart.Kept != 1) {
		err = fmt.Errorf("%s reports %+v", n.Name, now.LiveStart)
	}
	return now, err
}

// restartLive restarts the node under the guest, whose verified writes must go on there.
func (r *poolRun) restartLive() error {
	if _, err := keepOneVM(r.ctx, r.at); err != nil {
		return err
	}
	return r.works()
}

// updateLive updates all nodes through the guest's own, which comes last. Each must have started live from its other slot.
func (r *poolRun) updateLive() error {
	image, err := qt.FromRoot("build/ringo-release") // another Go may link it, in another layout
	if err != nil {
		return err
	}
	before, err := r.at.Node().Get(r.ctx) // the nodes are updated together, so all have this slot
	if err != nil {
		return err
	}
	if err := r.runRingoctl("cluster", "update", "--live", image); err != nil {
		return err
	}
	for _, n := range r.nodes {
		now, err := n.Node().Get(r.ctx)
		if err != nil {
			return err
		}
		if now.Slot == before.Slot || now.LiveStart == nil || n == r.at && now.LiveStart.Kept != 1 {
			return fmt.Errorf("%s runs the image in slot %s, and reports %+v", n.Name, now.Slot, now.LiveStart)
		}
	}
	return r.works()
}

// liveRestartWithDriverVMs has the node's settings and the guest's pool behind a driver VM.
func liveRestartWithDriverVMs() qt.Case {
	s := driverVMKills()
	s.Name, s.About = "driver-vm-live", "a guest runs on through live restarts, and its verified writes wait for the driver VM"
	s.Append, s.Timeout = "live=on", 15*time.Minute
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		r := &poolRun{ctx: ctx, nodes: nodes, at: nodes[0]}
		err := r.startOnLocalPool()
		for i := 0; i < 2 && err == nil; i++ {
			err = r.restartLive()
		}
		if err != nil {
			return err
		}
		return r.at.FinishGuest(ctx, clusterVM)
	}
	return s
}

// liveRestartWithBondedDrivers has a guest in a network whose uplinks are in driver VMs.
func liveRestartWithBondedDrivers() qt.Case {
	const driverVMBoot = 5 * time.Second // at least, in the emulator
	return qt.Case{
		Name: "driver-vm-live-bond", About: "a guest runs on through a live restart, after which its LACP bond over two driver VMs comes back",
		SMP: 3, Memory: "2G", Timeout: 10 * time.Minute, Exit: qt.Killed, Drivers: true, Append: "driver-vm=vmxnet3 live=on attach=no",
		Args: slices.Concat([]string{"-machine", "q35", "-device", vtd[1]}, nodeDisks()), PartnerCables: 2, PartnerNIC: "vmxnet3",
		Files: map[string]qt.Source{"guest": {Bytes: func() []byte { return tiny.Touch(8, tiny.LargePage) }}},
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
  - {name: bonded, uplinks: [eth1, eth2], bond: lacp, lacp-rate: fast, addresses: 192.168.1.2/24}
vms: [{name: web, memory: 8M, kernel: guest, boot-protocol: pvh, nics: [{network: bonded}]}]
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			n := nodes[0]
			return inSteps(
				func() error { return n.AwaitAPI(ctx) },
				func() error { return n.Partner.Run("create bond0 802.3ad 192.168.1.1 eth0 eth1") },
				func() error { return awaitBond(ctx, n, "active active") },
				func() error {
					now, err := keepOneVM(ctx, n)
					if err == nil && now.LiveStart.DiskWait > now.LiveStart.Pause+driverVMBoot.Seconds() {
						err = fmt.Errorf("the disks have waited for the NICs' driver VMs: %+v", now.LiveStart)
					}
					return err
				},
				func() error { return awaitBond(ctx, n, "active active") },
				func() error { return carriesOn(ctx, n, []bool{true, true}) },
			)
		},
	}
}
