package cases

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// passthroughs give a node's PCI devices to Linux. The bundle reserves one NVMe controller. The other one,
// a NIC and a USB controller are taken from Ringo's drivers through the API.
func passthroughs(disks []string) (all []qt.Case) {
	const node = `
node:
  name: "{node}"
  state: nvme0n1
  pci: [{name: early, address: "00:10.0", id: "1b36:0010"}]
networks:
- {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
- {name: far, uplinks: [eth2]}
pools: [{name: main, device: nvme1n1}]
`
	files := nodeFiles()
	files["cd"] = qt.GrubCD("linux /vmlinuz console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=nvme\ninitrd /initramfs\nboot", testLinux)
	devices := []string{"-device", "qemu-xhci,addr=15"}
	for i, id := range []string{"a", "b"} {
		devices = append(devices,
			"-drive", "if=none,driver=null-co,size=1M,read-zeroes=on,snapshot=on,id=d"+id, "-device", fmt.Sprintf("nvme,drive=d%s,serial=%[1]s,addr=1%d", id, i),
			"-netdev", "hubport,hubid=0,id="+id, "-device", fmt.Sprintf("virtio-net-pci,%s,romfile=,netdev=%s,addr=1%d", translated, id, 2+i))
	}
	for i, iommu := range [][2]string{vtd, amdVi} {
		all = append(all, qt.Case{
			Name: []string{"passthrough", "passthrough-amd"}[i], About: "Linux drives NVMe and a NIC of the node behind " + iommu[0] + ", over resets, stops and a restart of the node",
			SMP: 2, Memory: "1G", Timeout: 12 * time.Minute, Exit: qt.Killed, Config: node, Files: files,
			Manage: func(ctx context.Context, nodes []*qt.Managed) error {
				return passThrough(ctx, nodes[0], []string{"uefi", "bios"}[i])
			},
			Args: slices.Concat([]string{"-machine", "q35", "-device", iommu[1]}, disks, devices, qt.Resettable), Forbid: []string{"was not given"},
		})
	}
	return all
}

func passThrough(ctx context.Context, n *qt.Managed, firmware string) error {
	vm := guestOn("web", v1.DefinedDisk{Volume: "main/web"}, "nvme,network ringo.net=10.0.0.1/24,10.0.0.2 ringo.end=stay")
	vm.Memory, vm.NICs = 128<<20, nil
	vm.PCI = []v1.DefinedPCI{{Device: "early"}, {Device: "nic", Reset: "none"}, {Device: "usb", Reset: "none"}}
	peer := guestOn("peer", v1.DefinedDisk{RAM: 1 << 20}, "network ringo.net=10.0.0.2/24,10.0.0.1")
	peer.NICs[0].Network = "far"
	other := guestOn("other", v1.DefinedDisk{RAM: 1 << 20}, "nvme,input")
	other.PCI = []v1.DefinedPCI{{Device: "late"}}
	rival := v1.Definition{Name: "rival", Memory: 256 << 20, Firmware: firmware, Disks: []v1.DefinedDisk{{Image: "cd"}}, PCI: other.PCI}

	define := func(d v1.Definition) func() error {
		return func() error { return n.Do(ctx, http.MethodPost, "/v1/vms", "", d, nil) }
	}
	power := func(vm, action string) func() error { return func() error { return n.Power(ctx, vm, action) } }
	await := func(vm, pattern string) func() error { return func() error { return n.AwaitOutput(ctx, vm, pattern) } }
	reserve := func(address, name string) func() error {
		return func() error { return n.Node().SetPCI(ctx, address, v1.PCIEntry{Name: name}) }
	}
	snapshot := func(disksOnly bool) func() error {
		return func() error {
			return n.RunTask(ctx, "/v1/vms/web/snapshots", v1.NewSnapshot{Name: "a", DisksOnly: disksOnly})
		}
	}
	const done = `RINGO-GUEST-DONE failed=0`
	return inSteps(
		func() error { return n.AwaitAPI(ctx) },
		func() error { return n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil) },
		func() error { return n.Volumes().Create(ctx, "main/web", 1<<20) },
		refused(reserve("00:13.0", "uplink"), "network far has its NIC eth2"),
		reserve("00:11.0", "late"), reserve("00:12.0", "nic"), reserve("00:15.0", "usb"),
		define(vm), define(peer), define(other), define(rival),

		power("web", v1.ActionStart), await("web", `RINGO-CHECK nvme PASS`), power("peer", v1.ActionStart), await("web", done),
		refused(snapshot(false), "a VM with an assigned PCI device cannot do that"), snapshot(true),
		power("web", v1.ActionStop),

		power("other", v1.ActionStart), await("other", `RINGO-CHECK nvme PASS`), refused(power("rival", v1.ActionStart), "VM other has it"),
		power("other", v1.ActionReset), await("other", `(?s)nvme PASS.*nvme PASS`), power("other", v1.ActionStop),
		func() error { return startsLeakNothing(ctx, n, "web") },

		func() error { return n.Restart(ctx) }, // now the drivers start before the entries are known
		power("rival", v1.ActionStart), await("rival", done),
		func() error { return n.AwaitOff(ctx, "rival") },
		func() error {
			_, err := idleMemory(ctx, n)
			return err
		},
	)
}

// refused expects a step to fail with a message.
func refused(step func() error, message string) func() error {
	return func() error {
		if err := step(); err == nil || !strings.Contains(err.Error(), message) {
			return fmt.Errorf("expected a refusal with %q, got %v", message, err)
		}
		return nil
	}
}

// startsLeakNothing starts and stops a VM many times. Each start pins all of its RAM.
func startsLeakNothing(ctx context.Context, n *qt.Managed, vm string) error {
	before, err := idleMemory(ctx, n)
	for i := 0; i < 2*20 && err == nil; i++ {
		err = n.Power(ctx, vm, []string{v1.ActionStart, v1.ActionStop}[i%2])
	}
	if err != nil {
		return err
	}
	after, err := idleMemory(ctx, n)
	if err == nil && after < before-38 { // the heap grows too; one large page for each start would be 40 MiB
		err = fmt.Errorf("%d MiB were free, and %d MiB are now", before, after)
	}
	return err
}

// idleMemory returns the free MiB of a node. It fails if a VM has a PCI device or an interrupt vector.
func idleMemory(ctx context.Context, n *qt.Managed) (int, error) {
	devices, err := n.Node().PCI(ctx)
	if err != nil {
		return 0, err
	}
	if i := slices.IndexFunc(devices, func(d v1.PCIDevice) bool { return d.Owner != "" }); i >= 0 {
		return 0, fmt.Errorf("%s still has %s", devices[i].Owner, devices[i].Address)
	}
	var text strings.Builder
	if err := n.Report(ctx, false, &text); err != nil {
		return 0, err
	}
	report := text.String()
	free := regexp.MustCompile(`(\d+) MiB free`).FindStringSubmatch(report)
	if free == nil || !strings.Contains(report, " 0 interrupt vectors in use") {
		return 0, fmt.Errorf("vectors are in use, or the report has no free memory:\n%s", report)
	}
	return strconv.Atoi(free[1])
}
