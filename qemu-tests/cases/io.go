package cases

import (
	"context"
	"strings"
	"time"

	qt "ringo/qemu-tests"
)

// cardGuests are Linux guests with disks and NICs.
func cardGuests() []qt.Case {
	files := map[string]qt.Source{
		"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-test.cpio"},
	}
	guest := func(name, tests, cards string) string {
		return strings.NewReplacer("NAME", name, "TESTS", tests, "CARDS", cards).Replace(`
- name: NAME
  memory: 192M
  vcpus: 2
  kernel: vmlinuz
  initrd: initramfs
  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=TESTS
  CARDS`)
	}
	oneVCPU := strings.NewReplacer("vcpus: 2", "vcpus: 1").Replace
	passes := func(checks ...string) []qt.Step {
		for i, c := range checks {
			checks[i] = "RINGO-CHECK " + c + " PASS"
		}
		return qt.Expect(append(checks, "RINGO-GUEST-DONE failed=0")...)
	}
	return []qt.Case{
		{
			Name: "linux-disk-ram", About: "a guest's disk in RAM", SMP: 3, Memory: "1G", Timeout: 4 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			Config: "vms:" + guest("a", "disk,serial", "disks: [{ram: 64M, serial: RINGO-1}]"),
			Script: append(passes("disk", "serial"), qt.Step{Expect: "ringo>", Send: "stats a\r"}, qt.Step{Expect: `^disk 0 +[1-9]\d* +\d+M +[1-9]\d* +\d+M +- `}),
		},
		{
			Name: "linux-disk-nvme", About: "a guest's disk on NVMe of the machine", SMP: 3, Memory: "1G", Timeout: 4 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			Args:   []string{"-drive", "if=none,driver=null-co,size=64M,read-zeroes=on,snapshot=on,id=d", "-device", "nvme,drive=d,serial=1"},
			Config: "vms:" + guest("a", "disk,serial", "disks: [{device: nvme0n1, serial: RINGO-1}]"),
			Script: passes("disk", "serial"),
		},
		{
			Name: "linux-iommu-disk", About: "a guest's disk on NVMe behind an IOMMU", SMP: 3, Memory: "1G", Timeout: 8 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			Args: []string{
				"-machine", "q35", "-device", "intel-iommu,intremap=on", "-drive", "if=none,driver=null-co,size=64M,read-zeroes=on,snapshot=on,id=d", "-device", "nvme,drive=d,serial=1",
			},
			Config: "vms:" + guest("a", "disk,serial", "disks: [{device: nvme0n1, serial: RINGO-1}]"),
			Script: append(qt.Expect("^  IOMMU +VT-d, 1 unit"), passes("disk", "serial")...), Forbid: []string{"was not given"},
		},
		{
			Name: "linux-iommu-network", About: "two guests by NICs behind an IOMMU", SMP: 3, Memory: "1G", Timeout: 8 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			Args: append([]string{"-machine", "q35", "-device", "intel-iommu,intremap=on"}, wire("e1000e")...),
			Config: "networks: [{name: lan, uplinks: [eth0]}, {name: far, uplinks: [eth1]}]\nvms:" +
				guest("a", "network ringo.net=10.0.0.1/24,10.0.0.2", "nics: [{network: lan}]") +
				guest("b", "network ringo.net=10.0.0.2/24,10.0.0.1", "nics: [{network: far}]"),
			Script: append(append(qt.Expect("^  IOMMU +VT-d, 1 unit"), passes("network")...), qt.Step{Send: "attach b\r", Expect: "ringo>"}, qt.Step{Expect: "RINGO-CHECK network PASS"}),
			Forbid: []string{"was not given"},
		},
		{
			Name: "linux-disk-san", About: "a guest's disk on a SAN, with one of two paths cut for a while", SMP: 3, Memory: "1G", Timeout: 4 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			SAN: true, Args: []string{"-netdev", "user,id=san", "-device", "virtio-net-pci,netdev=san"},
			Config: `
networks: [{name: storage, uplinks: [eth0], addresses: 10.0.2.100/24}]
san: [{name: array, portals: ["10.0.2.2:{san1}", "10.0.2.2:{san2}"], target: "{target}"}]
vms:` + guest("a", "disk ringo.end=stay", "disks: [{san: array/1}]"),
			Script: []qt.Step{
				{Expect: "RINGO-CHECK disk PASS"},
				{Expect: "RINGO-GUEST-DONE failed=0", Send: "\x1d"},
				{Expect: "ringo>", Send: "log\r"},
				{Expect: `lost the path by 10\.0\.2\.2:{san1}: the target gives no sign for 4s`},
				{Expect: `the path by 10\.0\.2\.2:{san1} is there again`},
				{Expect: "ringo>", Send: "disk list\r"},
				{Expect: `^array/1 +2M +iscsi +VM a .*10\.0\.2\.2:{san1} active, 10\.0\.2\.2:{san2} active`},
			},
		},
		{
			Name: "linux-disk-nvme-tcp", About: "a guest's disk on NVMe/TCP, with one of two paths cut for a while", SMP: 3, Memory: "1G", Timeout: 4 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			SAN: true, NVMeTCP: true, Args: []string{"-netdev", "user,id=san", "-device", "virtio-net-pci,netdev=san"},
			Config: `
networks: [{name: storage, uplinks: [eth0], addresses: 10.0.2.100/24}]
san: [{name: array, portals: ["10.0.2.2:{san1}", "10.0.2.2:{san2}"], target: "{target}"}]
vms:` + guest("a", "disk ringo.end=stay", "disks: [{san: array/1}]"),
			Script: []qt.Step{
				{Expect: "RINGO-CHECK disk PASS"},
				{Expect: "RINGO-GUEST-DONE failed=0", Send: "\x1d"},
				{Expect: "ringo>", Send: "log\r"},
				{Expect: `the path by 10\.0\.2\.2:{san1} is down`},
				{Expect: "ringo>", Send: "disk list\r"},
				{Expect: `^array/1 +2M +nvme-tcp +VM a .*10\.0\.2\.2:{san2} active`},
			},
		},
		{
			Name: "linux-cloud-init", About: "the disk for a guest's cloud-init", SMP: 3, Memory: "1G", Timeout: 4 * time.Minute, Exit: qt.Killed, Files: files,
			Config: "networks: [{name: lan}]\nvms:" + guest("a", "cloud-init", "disks: [{ram: 1M}]\n  nics: [{network: lan}]\n  "+
				`cloud-init: {user-data: "#!/bin/sh\necho 'from Ringo'\n", address: 10.0.0.7/24}`),
			Script: passes("cloud-init"),
		},
		{
			Name: "linux-volume", About: "a kernel and its initial RAM disk on volumes of a pool", SMP: 3, Memory: "1G", Timeout: 4 * time.Minute, Exit: qt.Killed, Files: files,
			Args: []string{"-drive", "if=none,driver=null-co,size=64M,read-zeroes=on,snapshot=on,id=d", "-device", "nvme,drive=d,serial=1"},
			Config: `
pools: [{name: main, device: nvme0n1}]
vms:
- {name: files, memory: 2M, kernel: vmlinuz, initrd: initramfs, autostart: false}
- {name: a, memory: 192M, kernel: "volume:main/kernel", initrd: "volume:main/initrd", autostart: false, cmdline: console=ttyS0 quiet cryptomgr.notests ringo.test=timer}
`,
			Script: []qt.Step{
				{Expect: "ringo>", Send: "pool create main\r"},
				{Expect: "^main: created", Send: "volume import main/kernel vmlinuz\r"},
				{Expect: "^main/kernel: imported", Send: "volume import main/initrd initramfs\r"},
				{Expect: "^main/initrd: imported", Send: "vm start a\r"},
				{Expect: "ringo>", Send: "attach a\r"},
				{Expect: "RINGO-CHECK timer PASS"},
			},
		},
		{
			Name: "linux-network", About: "two guests on a network", SMP: 3, Memory: "1G", Timeout: 6 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			Config: "networks: [{name: lan}]\nvms:" +
				guest("a", "network ringo.net=10.0.0.1/24,10.0.0.2", "nics: [{network: lan}]") +
				guest("b", "network ringo.net=10.0.0.2/24,10.0.0.1", "nics: [{network: lan}]"),
			Script: append(passes("network"), qt.Step{Send: "attach b\r", Expect: "ringo>"}, qt.Step{Expect: "RINGO-CHECK network PASS"}),
		},
		{
			Name: "linux-uplinks", About: "two guests on networks that a wire outside joins", SMP: 3, Memory: "1G", Timeout: 6 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			Args: wire("e1000"),
			Config: "networks: [{name: lan, uplinks: [eth0]}, {name: far, uplinks: [eth1]}]\nvms:" +
				oneVCPU(guest("a", "network ringo.net=10.0.0.1/24,10.0.0.2", "nics: [{network: lan}]")) +
				oneVCPU(guest("b", "network ringo.net=10.0.0.2/24,10.0.0.1", "nics: [{network: far}]")),
			Script: append(passes("network"), qt.Step{Send: "attach b\r", Expect: "ringo>"}, qt.Step{Expect: "RINGO-CHECK network PASS"}),
		},
		{
			Name: "linux-vmware", About: "guests' data on PVSCSI and their traffic by two vmxnet3", SMP: 3, Memory: "1G", Timeout: 8 * time.Minute, Exit: qt.Killed, Soak: true, Files: files,
			Args: append(wire("vmxnet3"), "-device", "pvscsi", "-drive", "if=none,driver=null-co,size=64M,read-zeroes=on,snapshot=on,id=d", "-device", "scsi-hd,drive=d,wwn=0x5000c50012345678"),
			Config: "networks: [{name: lan, uplinks: [eth0]}, {name: far, uplinks: [eth1]}]\nvms:" +
				guest("a", "network,disk ringo.net=10.0.0.1/24,10.0.0.2", "nics: [{network: lan}]\n  disks: [{device: wwn-5000c50012345678}]") +
				guest("b", "network ringo.net=10.0.0.2/24,10.0.0.1", "nics: [{network: far}]"),
			Script: append(passes("network", "disk"), qt.Step{Send: "attach b\r", Expect: "ringo>"}, qt.Step{Expect: "RINGO-CHECK network PASS"}),
		},
		{
			Name: "linux-stick-unplugged", About: "a guest gets errors when its slow USB stick is pulled out under load", SMP: 3, Memory: "1G", Timeout: 6 * time.Minute, Exit: qt.Killed, Files: files,
			Args: []string{
				"-drive", "if=none,driver=null-co,size=64M,read-zeroes=on,snapshot=on,throttling.iops-total=10,id=d", "-device", "qemu-xhci", "-device", "usb-storage,drive=d,serial=S1,id=s",
			},
			Config: "node: {name: \"{node}\"}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]\nvms:" +
				guest("a", "serial,disk ringo.end=stay", "disks: [{device: serial-S1, serial: RINGO-1}]"),
			Manage: unplugStick, Failing: true, Forbid: []string{"^panic: ", "^RINGO STOPPED: ", " failed inside Ringo: "},
		},
		{
			Name: "pvscsi-iommu", About: "QEMU's PVSCSI is refused behind an IOMMU, with advice", Exit: qt.Killed, Config: "vms: []",
			Args:   []string{"-machine", "q35", "-device", "intel-iommu,intremap=on", "-device", "pvscsi"},
			Script: qt.Expect("driver pvscsi: .* boot with iommu=off", "ringo>"),
		},
		{
			Name: "bochs-linux-disk", About: "a guest's disk on VT-x", Emulator: qt.Bochs, SMP: 1, Timeout: 6 * time.Minute, Exit: qt.Killed, Files: files,
			Config: "vms:" + guest("a", "disk,serial", "disks: [{ram: 4M, serial: RINGO-1}]"),
			Script: passes("disk", "serial"),
		},
	}
}

func unplugStick(ctx context.Context, nodes []*qt.Managed) error {
	n := nodes[0]
	if err := n.AwaitAPI(ctx); err != nil {
		return err
	}
	if err := n.AwaitVM(ctx, "a"); err != nil {
		return err
	}
	if err := n.AwaitOutput(ctx, "a", "RINGO-CHECK serial PASS"); err != nil {
		return err
	}
	time.Sleep(2 * time.Second) // the check of the disk has begun
	if err := n.Tell("device_del s"); err != nil {
		return err
	}
	if err := n.AwaitOutput(ctx, "a", "RINGO-CHECK disk FAIL"); err != nil {
		return err
	}
	return n.AwaitLog(ctx, "USB storage at port .* unplugged")
}
