package cases

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/boot/driverpack"
	qt "ringo/qemu-tests"
)

// sriovCases give virtual functions (VFs) to Linux. The firmware assigns no VF BARs, so Ringo does.
func sriovCases(disks []string) []qt.Case { return []qt.Case{sriovNVMe(disks), sriovNIC()} }

func sriovNVMe(disks []string) qt.Case {
	const node = `
node: {name: "{node}", state: nvme0n1}
pools: [{name: main, device: nvme2n1}]
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
`
	// The node's pool is on namespace 1, which QEMU attaches to every controller. The others are detached.
	drive := []string{
		"-device", "pcie-root-port,id=bay,chassis=1,addr=10", "-device", "nvme-subsys,id=subsys",
		"-device", "nvme,id=pf,bus=bay,serial=pf,subsys=subsys,sriov_max_vfs=4,sriov_vq_flexible=8,sriov_vi_flexible=4",
	}
	for i, options := range []string{"shared=on", "shared=off,detached=on", "shared=off,detached=on"} {
		drive = append(drive, "-drive", fmt.Sprintf("if=none,driver=null-co,size=%dM,read-zeroes=on,snapshot=on,id=ns%d", []int{256, 1, 1}[i], i),
			"-device", fmt.Sprintf("nvme-ns,bus=pf,drive=ns%d,nsid=%d,%s", i, i+1, options))
	}
	return qt.Case{
		Name: "sriov-nvme", About: "two guests use namespaces through the VFs of a drive that has the node's pool too",
		SMP: 2, Memory: "1G", Timeout: 10 * time.Minute, Exit: qt.Killed, Config: node, Files: nodeFiles(), Manage: useNVMeVFs,
		Args: slices.Concat([]string{"-machine", "q35", "-device", vtd[1]}, disks, drive, qt.Resettable), Forbid: []string{"was not given"},
	}
}

func useNVMeVFs(ctx context.Context, nodes []*qt.Managed) error {
	const pf, passed = "0000:01:00.0", `(?s)nvme PASS.*disk PASS`
	n := nodes[0]
	set := func(address string, e v1.PCIEntry) func() error {
		return func() error { return n.Node().SetPCI(ctx, address, e) }
	}
	start := func(name string, disk v1.DefinedDisk, checks string) func() error {
		vm := guestOn(name, disk, checks)
		vm.Memory, vm.NICs, vm.PCI = 128<<20, nil, []v1.DefinedPCI{{Device: name}}
		return startNew(ctx, n, vm)
	}
	await := func(vm, pattern string) func() error { return func() error { return n.AwaitOutput(ctx, vm, pattern) } }
	return inSteps(
		func() error { return n.AwaitAPI(ctx) },
		refused(set(pf, v1.PCIEntry{VFs: new(5)}), "it has at most 4 virtual functions"),
		refused(set("00:1f.2", v1.PCIEntry{VFs: new(1)}), "it has no SR-IOV"),
		set(pf, v1.PCIEntry{VFs: new(3)}), listed(ctx, n, pf, "it has 3 virtual functions from the node's next start on"),
		func() error { return n.Restart(ctx) },

		listed(ctx, n, pf, "it has virtual functions"), listed(ctx, n, "0000:01:00.1", pf+"|namespace 2|"),
		listed(ctx, n, "0000:01:00.2", "|namespace 3"), listed(ctx, n, "0000:01:00.3", "no namespace left"),
		func() error { return n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil) },
		func() error { return n.Volumes().Create(ctx, "main/a", 1<<20) },
		set("01:00.1", v1.PCIEntry{Name: "a"}), set("01:00.2", v1.PCIEntry{Name: "b"}),
		start("a", v1.DefinedDisk{Volume: "main/a"}, "nvme,disk,input"), start("b", v1.DefinedDisk{RAM: 1 << 20}, "nvme"),
		await("b", `RINGO-GUEST-DONE failed=0`), await("a", passed),
		func() error { return n.Power(ctx, "a", v1.ActionReset) }, await("a", passed+".*"+passed),
		func() error { return n.Power(ctx, "a", v1.ActionStop) }, func() error { return n.AwaitOff(ctx, "b") },
		func() error {
			_, err := idleMemory(ctx, n)
			return err
		},
	)
}

// sriovNIC has an 82576 in a driver VM. Only the driver pack's kernel has the driver of its VFs.
func sriovNIC() qt.Case {
	const node = `
node:
  name: "{node}"
  pci:
    - {name: card, address: "01:00.0", use: driver-vm, vfs: 2}
    - {name: vf, address: "01:10.2"}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
  - {name: far, uplinks: [eth1]}
`
	files, initrd := nodeFiles(), ofPack((*driverpack.Pack).Initramfs)
	initrd.Then = new(files["initramfs"])
	files["vf-kernel"], files["vf-initrd"] = ofPack((*driverpack.Pack).Kernel), initrd
	return qt.Case{
		Name: "sriov-nic", About: "a guest talks through a VF of a driver VM's NIC, also after that VM was killed",
		Emulator: qt.NewerQEMU, SMP: 3, Memory: "2G", Timeout: 10 * time.Minute, Exit: qt.Killed, Drivers: true, Config: node, Files: files, Manage: useNICVF,
		Args: []string{
			"-machine", "q35", "-device", vtd[1], "-device", "pcie-root-port,id=bay,chassis=1,addr=10",
			"-netdev", "hubport,id=a,hubid=0", "-device", "igb,netdev=a,bus=bay",
			"-netdev", "hubport,id=b,hubid=0", "-device", "virtio-net-pci," + translated + ",romfile=,netdev=b,addr=11",
		},
		Forbid: []string{"was not given"},
	}
}

// ofPack returns a Source for one file of the driver pack.
func ofPack(part func(*driverpack.Pack) *driverpack.File) qt.Source {
	return qt.Source{Build: "ringo.drivers", Make: func(data []byte) ([]byte, error) {
		pack, err := driverpack.Parse(data)
		if err != nil {
			return nil, err
		}
		return io.ReadAll(io.NewSectionReader(part(pack), 0, part(pack).Size()))
	}}
}

func useNICVF(ctx context.Context, nodes []*qt.Managed) error {
	n := nodes[0]
	vm := guestOn("web", v1.DefinedDisk{}, "igbvf,network,input,network ringo.net=10.0.0.2/24,10.0.0.1")
	vm.Memory = 320 << 20
	vm.Kernel = "vf-kernel"
	vm.Initrd = "vf-initrd"
	vm.Disks = nil
	vm.NICs = nil
	vm.PCI = []v1.DefinedPCI{{Device: "vf"}}
	peer := guestOn("peer", v1.DefinedDisk{RAM: 1 << 20}, "network,network ringo.net=10.0.0.1/24,10.0.0.2")
	peer.NICs[0].Network = "far"
	return inSteps(
		func() error { return n.AwaitAPI(ctx) },
		listed(ctx, n, "0000:01:10.0", "0000:01:00.0||"), startNew(ctx, n, peer), startNew(ctx, n, vm),
		func() error { return n.AwaitOutput(ctx, "web", `(?s)network PASS.*RINGO-INPUT\?`) },
		func() error { return n.Node().RestartDriverVM(ctx, "driver-0000:01:00.0") },
		func() error {
			for ; ; time.Sleep(200 * time.Millisecond) {
				if all, err := n.Node().DriverVMs(ctx); err != nil || all[0].Failures == 1 && all[0].Ready {
					return err
				}
			}
		},
		func() error {
			c, err := n.Console(ctx, "web", 0, false)
			if err != nil {
				return err
			}
			defer c.CloseNow()
			return errors.Join(c.Write(ctx, websocket.MessageBinary, []byte("\r")), n.AwaitOutput(ctx, "web", `RINGO-GUEST-DONE failed=0`))
		},
	)
}

// startNew defines a VM, and starts it.
func startNew(ctx context.Context, n *qt.Managed, vm v1.Definition) func() error {
	return func() error {
		if err := n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil); err != nil {
			return err
		}
		return n.Power(ctx, vm.Name, v1.ActionStart)
	}
}

func inSteps(steps ...func() error) error {
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// listed expects a text in the physical function, remark and refusal of a PCI device, joined by "|".
func listed(ctx context.Context, n *qt.Managed, address, want string) func() error {
	return func() error {
		all, err := n.Node().PCI(ctx)
		if err == nil && !slices.ContainsFunc(all, func(d v1.PCIDevice) bool {
			return d.Address == address && strings.Contains(d.PF+"|"+d.Remark+"|"+d.Refusal, want)
		}) {
			err = fmt.Errorf("%s is not listed with %q: %+v", address, want, all)
		}
		return err
	}
}
