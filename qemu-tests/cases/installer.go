package cases

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/coder/websocket"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/rfb"
	qt "ringo/qemu-tests"
)

// installerISO is what scripts/installer.sh makes.
const installerISO = "cache/installer.iso"

func installers() []qt.Case {
	return []qt.Case{installer("uefi", "nvme", "/dev/nvme0n1p3"), installer("bios", "sata", "/dev/sda3"), installedMigrates()}
}

// installer does what a new user does: it uploads an ISO, makes a VM with an empty volume, and
// installs on its screen.
func installer(firmware, bus, root string) qt.Case {
	return qt.Case{
		Name: "installer-" + firmware, About: "an ISO installs a system with XFS by keyboard, which then boots from its disk and gets the pointer",
		SMP: 2, Memory: "1G", Timeout: 8 * time.Minute, Exit: qt.Killed, Args: nodeDisks(),
		Config: `
node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme1n1}]
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			n := nodes[0]
			vm := v1.Definition{
				Name: "desk", Memory: 384 << 20, Firmware: firmware,
				Disks: []v1.DefinedDisk{{Volume: "main/desk", Bus: bus}}, CDROMs: []v1.DefinedCDROM{{Volume: "main/installer"}},
			}
			return steps(
				func() error { return n.AwaitAPI(ctx) },
				func() error { return n.Volumes().CreatePool(ctx, "main", v1.NewPool{}) },
				func() error { return uploadFile(ctx, n, "main/installer", installerISO) },
				func() error { return n.Volumes().Create(ctx, "main/desk", 400<<20) },
				func() error { return installFromISO(ctx, n, vm) },
				// UEFI's boot entry must outlast this.
				func() error { return n.Power(ctx, vm.Name, v1.ActionStop) },
				func() error { return n.Power(ctx, vm.Name, v1.ActionStart) },
				func() error { return awaitInstaller(ctx, n, vm.Name, installed(root)) },
				func() error { return pointerArrives(ctx, n, vm.Name) },
			)
		},
	}
}

// installedMigrates installs on a RAM disk, since Bochs has no disk that Ringo drives.
func installedMigrates() qt.Case {
	return qt.Case{
		Name: "installer-vendors", About: "an installed system is migrated from AMD-V to VT-x, and boots there by its UEFI variables",
		SMP: 2, Memory: "1G", Timeout: 60 * time.Minute, Exit: qt.Killed, Nodes: 2,
		Config: "node: {name: \"{node}\"}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]\n",
		Files:  map[string]qt.Source{"installer.iso": {Build: installerISO}},
		Unlike: func(i int, s *qt.Case) {
			if i == 1 {
				s.Emulator = qt.Bochs
				s.CPU = qt.SkylakeX
				s.CD = true
				s.SMP = 1
				delete(s.Files, "installer.iso")
			}
		},
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			from, to := nodes[0], nodes[1]
			vm := v1.Definition{
				Name: "desk", Memory: 384 << 20, Firmware: "uefi", CPUID: v1.DefinedCPUID{Baseline: "x86-64-v2"},
				Disks: []v1.DefinedDisk{{RAM: 400 << 20, Bus: "sata"}}, CDROMs: []v1.DefinedCDROM{{Image: "installer.iso"}},
			}
			return steps(
				func() error { return errors.Join(from.AwaitAPI(ctx), to.AwaitAPI(ctx)) },
				func() error { return installFromISO(ctx, from, vm) },
				func() error { return awaitInstaller(ctx, from, vm.Name, installed("/dev/sda3")) },
				func() error {
					_, err := from.VMs().Eject(ctx, vm.Name, client.Any, 0)
					return err
				},
				func() error {
					t, err := from.VMs().Migrate(ctx, vm.Name, client.Any, v1.Move{To: to.Address, Downtime: 5 * emulatedDowntime})
					if err != nil {
						return err
					}
					return from.Wait(ctx, t.ID, nil)
				},
				func() error { return shell(ctx, to, vm.Name, "echo migrated-$((6*7)); reboot -f", "migrated-42") },
				func() error { return to.AwaitOutput(ctx, vm.Name, `(?s)migrated-42.*starting Boot\w+ "demo"`) },
			)
		},
	}
}

// steps runs functions until one fails.
func steps(all ...func() error) error {
	for _, step := range all {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// uploadFile makes a volume of a file of the build folder.
func uploadFile(ctx context.Context, n *qt.Managed, volume, name string) error {
	f, err := os.Open(filepath.Join(n.Folder, "..", name))
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return n.Upload(ctx, volume, f, info.Size(), nil)
}

// installFromISO makes a VM that boots the installer, and waits until that restarts it.
func installFromISO(ctx context.Context, n *qt.Managed, vm v1.Definition) error {
	if _, err := n.VMs().Create(ctx, vm); err != nil {
		return err
	}
	return steps(
		func() error { return n.Power(ctx, vm.Name, v1.ActionStart) },
		func() error { return awaitInstaller(ctx, n, vm.Name, "RINGO-INSTALLER erases") },
		func() error { return n.TypeOnScreen(ctx, vm.Name, "yes"+qt.KeyEnter) },
		func() error { return awaitInstaller(ctx, n, vm.Name, "RINGO-INSTALLER done") },
	)
}

// awaitInstaller waits for output that matches, and fails at once when the installer does.
func awaitInstaller(ctx context.Context, n *qt.Managed, vm, pattern string) error {
	const failed = "RINGO-INSTALLER failed"
	found, err := n.FindOutput(ctx, vm, pattern+"|(?s)"+failed+`.*\n`)
	if strings.HasPrefix(found, failed) {
		return errors.New(found)
	}
	return err
}

// installed matches the first prompt of the installed system.
func installed(root string) string { return "(?s)RINGO-INSTALLED root=" + root + " xfs.*# " }

// shell types a command on a VM's serial console, and waits for output that matches.
func shell(ctx context.Context, n *qt.Managed, vm, command, pattern string) error {
	c, err := n.Console(ctx, vm, 0, false)
	if err != nil {
		return err
	}
	defer c.CloseNow()
	if err := c.Write(ctx, websocket.MessageBinary, []byte(command+"\r")); err != nil {
		return err
	}
	return n.AwaitOutput(ctx, vm, pattern)
}

// pointerArrives has Linux's own drivers read the tablet: a click at the top right must be an
// event of the left button, and one of the X axis near its end.
func pointerArrives(ctx context.Context, n *qt.Managed, vm string) error {
	const listen = `until f=$(grep -l Tablet /sys/class/input/event*/device/name); do sleep 1; done; ` +
		`exec 3</dev/input/$(echo $f | cut -d/ -f5); echo listens-$((6*7)); ` +
		`head -c 72 <&3 | od -An -tx2 -w24`
	return steps(
		func() error { return shell(ctx, n, vm, listen, "listens-42") },
		func() error {
			return n.WithScreen(ctx, vm, func(viewer *rfb.Client) error {
				width, _ := viewer.Picture.Size()
				return viewer.Pointer(width-1, 0, 1, 0)
			})
		},
		func() error { return n.AwaitOutput(ctx, vm, `(?s) 0001 0110 0001 0000.* 0003 0000 7f[def]`) },
	)
}
