package cases

import (
	"context"
	_ "embed"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

//go:embed testdata/scsi-init
var scsiInit string

// scsiGuests boot Debian's kernel from a SCSI controller with 60 disks.
func scsiGuests(node string, disks []string) (all []qt.Case) {
	files := map[string]qt.Source{"bin/busybox": system("bin/busybox"), "init": qt.Text(scsiInit)}
	modules := addModules(files, append(scsiModules(), "drivers/cdrom/cdrom", "drivers/scsi/sr_mod")...)
	files["modules"] = qt.Text(strings.ReplaceAll(modules, " ", "\n") + "\n")
	linux := map[string]qt.Source{"vmlinuz": system("boot/vmlinuz-*"), "initramfs": initramfsOf(files)}
	boot := qt.GrubCD("linux /vmlinuz console=ttyS0 quiet panic=-1 cryptomgr.notests\ninitrd /initramfs\nboot", linux)
	for _, x := range []struct{ bus, firmware string }{{"virtio-scsi", "uefi"}, {"virtio-scsi", "bios"}, {"pvscsi", "uefi"}, {"pvscsi", "bios"}} {
		all = append(all, qt.Case{
			Name:  "guest-" + x.bus + "-" + x.firmware,
			About: "Linux boots from one of 60 SCSI disks, and writes through a snapshot, hot-plug and growth",
			SMP:   2, Memory: "1536M", Timeout: 6 * time.Minute, Exit: qt.Killed, Config: node, Args: disks,
			Files: map[string]qt.Source{"boot": boot},
			Manage: func(ctx context.Context, nodes []*qt.Managed) error {
				return useSCSI(ctx, nodes[0], scsiVM(x.bus, x.firmware))
			},
		})
	}
	for _, firmware := range []string{"uefi", "bios"} {
		cd := qt.GrubCD("linux /vmlinuz console=ttyS0 quiet panic=-1 cryptomgr.notests ONLY_CD=yes\ninitrd /initramfs\nboot", linux)
		all = append(all, qt.Case{
			Name: "guest-scsi-cd-" + firmware, About: "Linux boots from a CD on virtio-scsi, and reads it",
			SMP: 2, Memory: "1536M", Timeout: 4 * time.Minute, Exit: qt.Killed, Files: map[string]qt.Source{"cd": cd},
			Config: "vms: [{name: a, memory: 384M, cdroms: [{image: cd}], cdrom-bus: virtio-scsi, firmware: " + firmware + "}]\n",
			Script: qt.Expect("RINGO-CHECK scsi PASS"),
		})
	}
	return append(all, qt.Case{
		Name: "guest-pvscsi-secure-boot", About: "Secure Boot runs the option ROM: it reads an unsigned loader through it, and refuses that",
		SMP: 2, Memory: "1536M", Timeout: 4 * time.Minute, Exit: qt.Killed, Files: map[string]qt.Source{"boot": boot},
		Config: "vms: [{name: a, memory: 256M, firmware: uefi, secure-boot: true, disks: [{image: boot, bus: pvscsi}]}]\n",
		Script: qt.Expect(`Scsi\(0x0,0x0\): Access Denied`),
	})
}

func scsiVM(bus, firmware string) v1.Definition {
	vm := v1.Definition{Name: "web", Memory: 384 << 20, Firmware: firmware, Disks: []v1.DefinedDisk{
		{Bus: bus, Image: "boot", ReadOnly: true, SCSIID: "5"},
		{Bus: bus, Volume: "main/data", SCSIID: "3", Serial: "data", Vendor: "ACME", Product: "Tough disk", WWN: "5000c50015ea71ac"},
	}}
	for len(vm.Disks) < 60 {
		vm.Disks = append(vm.Disks, v1.DefinedDisk{Bus: bus, RAM: 1 << 20})
	}
	return vm
}

func useSCSI(ctx context.Context, n *qt.Managed, vm v1.Definition) error {
	await := func(pattern string) func() error {
		return func() error { return n.AwaitOutput(ctx, vm.Name, pattern) }
	}
	post := func(path string, body any) func() error {
		return func() error { return n.Do(ctx, http.MethodPost, path, client.Any, body, nil) }
	}
	define := func(more ...v1.DefinedDisk) func() error {
		d := vm
		d.Disks = slices.Concat(vm.Disks, more)
		return func() error { return n.Do(ctx, http.MethodPut, "/v1/vms/"+vm.Name, client.Any, d, nil) }
	}
	for i, step := range []func() error{
		func() error { return n.AwaitAPI(ctx) },
		post("/v1/pools/main/create", struct{}{}),
		post("/v1/volumes", v1.NewVolume{Name: "main/data", Size: 8 << 20}),
		post("/v1/vms", vm),
		func() error { return n.Power(ctx, vm.Name, v1.ActionStart) },
		await(`RINGO-SCSI found \d+:0:3:0 ACME Tough disk naa.5000c50015ea71ac`),
		await(`RINGO-SCSI busy`),
		func() error { return n.SnapshotAndRevert(ctx, vm.Name) },
		define(v1.DefinedDisk{Bus: vm.Disks[0].Bus, RAM: 4 << 20, Serial: "plugged"}),
		await(`RINGO-SCSI plugged`),
		define(),
		await(`RINGO-SCSI unplugged`),
		func() error { return n.Volumes().Resize(ctx, "main/data", client.Any, 16<<20) },
		await(`RINGO-CHECK scsi PASS`),
	} {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}
