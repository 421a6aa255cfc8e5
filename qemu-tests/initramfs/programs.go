package initramfs

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/u-root/u-root/pkg/cpio"

	"ringo/qemu-tests/modules"
)

// commandsDir holds the module whose tools are the demo's commands.
const commandsDir = "qemu-tests/initramfs/commands"

// services is the script that runs before the demonstration's shell.
//
//go:embed services
var services string

// demoFiles builds u-root's commands into one binary and links each name to
// it. init loads what is in lib/modules, by name.
func demoFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	dir := filepath.Join(root, commandsDir)
	commands, err := tools(ctx, dir)
	if err != nil {
		return nil, err
	}
	binary, err := busybox(ctx, dir, commands)
	if err != nil {
		return nil, err
	}
	uinit, err := program(ctx, root, "amd64", "./qemu-tests/demoinit")
	if err != nil {
		return nil, err
	}
	drivers, err := driverFiles(root, "lib/modules", func(i int, name string) string { return fmt.Sprintf("%02d-%s", i, name) },
		modules.Balloon)
	if err != nil {
		return nil, err
	}
	records := []cpio.Record{
		cpio.Directory("bbin", 0o755),
		cpio.Directory("bin", 0o755),
		cpio.Directory("lib", 0o755),
		cpio.Directory("root", 0o700),
		cpio.StaticFile("bbin/bb", string(binary), 0o755),
		cpio.StaticFile("bin/services", services, 0o755),
		cpio.StaticFile("bin/uinit", string(uinit), 0o755), // init starts it before any shell
		cpio.Symlink("init", "bbin/init"),
		cpio.Symlink("bin/sh", "../bbin/gosh"),
		cpio.Symlink("bin/defaultsh", "../bbin/gosh"),
	}
	for _, c := range commands {
		records = append(records, cpio.Symlink("bbin/"+path.Base(c), "bb"))
	}
	button, err := buttonFiles(root)
	return slices.Concat(records, drivers, button), err
}

// buttonFiles returns the modules of the power button, which demoinit loads
// once the guest is up.
func buttonFiles(root string) ([]cpio.Record, error) {
	dir := filepath.Join(root, "build/cache/virtio")
	if !exists(dir) {
		return nil, nil
	}
	records := []cpio.Record{cpio.Directory(modules.Dir[1:], 0o755)}
	for _, name := range modules.PowerButton() {
		data, err := os.ReadFile(filepath.Join(dir, name+".ko"))
		if err != nil {
			return nil, fmt.Errorf("%w (scripts/install.sh installs it)", err)
		}
		records = append(records, cpio.StaticFile(path.Join(modules.Dir[1:], name+".ko"), string(data), 0o644))
	}
	return records, nil
}

// tools lists the import paths of the tools of the module in dir, sorted: the
// go command gives them in any order.
func tools(ctx context.Context, dir string) ([]string, error) {
	out, err := goCommand(ctx, dir, nil, "list", "tool")
	list := strings.Fields(string(out))
	slices.Sort(list)
	return list, err
}

// stackFiles has one program and nothing else.
func stackFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	data, err := program(ctx, root, "amd64", "./qemu-tests/stackinit")
	return []cpio.Record{cpio.StaticFile("init", string(data), 0o755)}, err
}

// kexecFiles has one program; the runner adds what it starts.
func kexecFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	data, err := program(ctx, root, "amd64", "./qemu-tests/kexecinit")
	return []cpio.Record{cpio.StaticFile("init", string(data), 0o755)}, err
}

// lioFiles has the init of the iSCSI target, with the modules of LIO and of its NIC.
func lioFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	return cloudTargetFiles(ctx, root, "lio", modules.LIO())
}

// bondFiles has the same init with the bonding driver.
func bondFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	return cloudTargetFiles(ctx, root, "bond", modules.Bonding())
}

// switchFiles returns the files of the switch: targetinit with the modules for
// bonding, the bridge and LIO.
func switchFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	records, err := lioFiles(ctx, root)
	if err != nil {
		return nil, err
	}
	return withModules(root, "bond", modules.Switch(), records)
}

// cloudTargetFiles returns the result of targetFiles, plus the virtio drivers
// of the guests' kernel.
func cloudTargetFiles(ctx context.Context, root, target string, names []string) ([]cpio.Record, error) {
	records, err := driverFiles(root, modules.Dir[1:], func(_ int, name string) string { return name })
	if err != nil {
		return nil, err
	}
	return targetFiles(ctx, root, target, names, records)
}

// nvmetFiles has the init of the NVMe/TCP target, with its modules.
func nvmetFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	return targetFiles(ctx, root, "nvmet", modules.NVMet(), []cpio.Record{cpio.Directory(modules.Dir[1:], 0o755)})
}

// targetFiles adds a target's modules and its init to records.
func targetFiles(ctx context.Context, root, target string, names []string, records []cpio.Record) ([]cpio.Record, error) {
	records, err := withModules(root, target, names, records)
	if err != nil {
		return nil, err
	}
	data, err := program(ctx, root, "amd64", "./qemu-tests/targetinit")
	return append(records, cpio.StaticFile("init", string(data), 0o755)), err
}

// withModules adds modules from a target's folder of the cache to records.
func withModules(root, target string, names []string, records []cpio.Record) ([]cpio.Record, error) {
	for _, name := range names {
		data, err := os.ReadFile(filepath.Join(root, "build/cache", target, name+".ko"))
		if err != nil {
			return nil, fmt.Errorf("%w (scripts/install.sh %s installs it)", err, target)
		}
		records = append(records, cpio.StaticFile(path.Join(modules.Dir[1:], name+".ko"), string(data), 0o644))
	}
	return records, nil
}

// testFiles builds the program that is init of the test guest, and its 32-bit
// companion.
func testFiles(ctx context.Context, root string) ([]cpio.Record, error) {
	data, err := program(ctx, root, "amd64", "./qemu-tests/testinit")
	if err != nil {
		return nil, err
	}
	other, err := process32Program()
	if err != nil {
		return nil, err
	}
	drivers, err := driverFiles(root, modules.Dir[1:], func(_ int, name string) string { return name })
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"ptp_kvm.ko", "cdrom.ko", "isofs.ko", "efivarfs.ko", "watchdog.ko", "wdat_wdt.ko"} {
		if data, err := os.ReadFile(filepath.Join(root, "build/cache/kvm", name)); err == nil {
			drivers = append(drivers, cpio.StaticFile(path.Join(modules.Dir[1:], name), string(data), 0o644))
		}
	}
	for _, name := range append(modules.Sockets(), modules.Balloon) {
		if data, err := os.ReadFile(filepath.Join(root, "build/cache/virtio", name+".ko")); err == nil {
			drivers = append(drivers, cpio.StaticFile(path.Join(modules.Dir[1:], name+".ko"), string(data), 0o644))
		}
	}
	return append([]cpio.Record{
		cpio.StaticFile("init", string(data), 0o755),
		cpio.StaticFile(Process32, string(other), 0o755),
	}, drivers...), nil
}

// test32Files is the test program for a 32-bit kernel.
func test32Files(ctx context.Context, root string) ([]cpio.Record, error) {
	data, err := program(ctx, root, "386", "./qemu-tests/testinit")
	if err != nil {
		return nil, err
	}
	return []cpio.Record{cpio.StaticFile("init", string(data), 0o755)}, nil
}

// driverFiles are the kernel's modules for virtio devices, in the guest's folder dir.
// Without a folder of them the kernel is not Debian's and has to have its own.
func driverFiles(root, dir string, called func(i int, name string) string, more ...string) ([]cpio.Record, error) {
	if !exists(filepath.Join(root, "build/cache/virtio")) {
		return nil, nil
	}
	records := []cpio.Record{cpio.Directory(dir, 0o755)}
	for i, n := range append(modules.Names(), more...) {
		data, err := os.ReadFile(filepath.Join(root, "build/cache/virtio", n+".ko"))
		if err != nil {
			return nil, fmt.Errorf("%w (scripts/install.sh installs it)", err)
		}
		records = append(records, cpio.StaticFile(path.Join(dir, called(i, n)+".ko"), string(data), 0o644))
	}
	return records, nil
}
