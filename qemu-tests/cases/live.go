package cases

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringo/api/client"
	"ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// liveRestarts restart and update a node under a Linux guest, which checks its clocks, memory, disk and TCP connection.
func liveRestarts() []qt.Case {
	s := qt.Case{
		Name: "live", About: "a guest works on through live restarts, a live update, and one that falls back", SMP: 2, Memory: "1G",
		Timeout: time.Duration(tier.Pick(10, 10, 40)) * time.Minute, Exit: qt.Killed, Soak: true, Failing: true,
		Append: "live=on", Updatable: true, LAN: true, Files: nodeFiles(), Args: nodeDisks(),
		Config: `
node: {name: "{node}", state: nvme1n1}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
  - {name: wire, uplinks: [eth1]}
pools:
  - {name: main, device: nvme2n1}
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error { return restartUnderGuest(ctx, nodes[0]) },
	}
	uefi := s
	uefi.Name, uefi.About, uefi.UEFI = "live-uefi", "the same after a boot by UEFI", true
	iommu := s
	iommu.Name, iommu.About = "live-iommu", "the same behind VT-d"
	iommu.Args = slices.Concat([]string{"-machine", "q35", "-device", "intel-iommu,intremap=on"}, s.Args)
	return []qt.Case{s, uefi, iommu, liveRestartOnVTx()}
}

// liveRestartOnVTx has two CPUs leave VMX operation, and enter it again.
func liveRestartOnVTx() qt.Case {
	const restart = "\x1dnode live-restart\r"
	return qt.Case{
		Name: "bochs-live", About: "a guest works on through live restarts, on VT-x", Emulator: qt.Bochs, SMP: 2, Memory: "512M",
		Timeout: 10 * time.Minute, Exit: qt.Killed, Append: "live=on", USBDisk: true, Files: nodeFiles(),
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
		Script: []qt.Step{
			{Expect: "RINGO-STEP", Send: restart},
			{Expect: "VMs that continue: 1"},
			{Expect: "RINGO-STEP", Send: restart},
			{Expect: "VMs that continue: 1"},
			{Expect: "RINGO-STEP", Send: "\r"},
			{Expect: "RINGO-GUEST-DONE failed=0"},
		},
	}
}

func restartUnderGuest(ctx context.Context, n *qt.Managed) error {
	vm := guestOn("web", v1.DefinedDisk{Volume: "main/web"}, "travel ringo.net=10.9.0.2/24,"+qt.LANServer)
	vm.NICs[0].Network = "wire"
	steps := []func() error{
		func() error { return n.AwaitAPI(ctx) },
		func() error { return n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil) },
		func() error {
			return n.Do(ctx, http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "main/web", Size: 8 << 20}, nil)
		},
		func() error { return n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil) },
		func() error { return n.Power(ctx, vm.Name, "start") },
	}
	for range tier.Pick(2, 3, 100) {
		steps = append(steps, func() error { return restartLive(ctx, n, "a", false) })
	}
	steps = append(steps,
		func() error { return sendImage(ctx, n, "build/ringo-test") }, // which panics in a live update
		func() error { return restartLive(ctx, n, "a", true) },
		func() error { return sendImage(ctx, n, "build/ringo") },
		func() error { return restartLive(ctx, n, "b", false) },
		func() error { return n.AwaitLog(ctx, `the new image of Ringo runs well`) },
		func() error { return restartLive(ctx, n, "b", false) },
		func() error { return n.FinishGuest(ctx, vm.Name) },
	)
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// restartLive lets the guest work, restarts the node, and checks which image has taken the guest over.
func restartLive(ctx context.Context, n *qt.Managed, slot string, fallsBack bool) error {
	if err := n.AwaitOutput(ctx, "web", `RINGO-STEP`); err != nil {
		return err
	}
	now, err := n.RestartBy(ctx, "/v1/node/live-restart")
	if err != nil {
		return err
	}
	if s := now.LiveStart; s == nil || s.Kept != 1 || s.FellBack != fallsBack || now.Slot != slot {
		return fmt.Errorf("the image in slot %s reports %+v", now.Slot, s)
	}
	return nil
}
