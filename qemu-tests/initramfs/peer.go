package initramfs

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/u-root/u-root/pkg/cpio"
)

// peerQEMU is the program with which the peer runs VMs, here and in the image.
const peerQEMU = "/usr/bin/qemu-system-x86_64"

// peerROMs are the firmware and the loaders of a PC without devices, and the
// folders where Debian has them.
var (
	peerROMs = []string{"bios-256k.bin", "kvmvapic.bin", "linuxboot_dma.bin", "pvh.bin"}
	romDirs  = []string{"/usr/share/qemu", "/usr/share/seabios"}
)

// kvmModules are KVM's for both vendors, in build/cache/kvm.
var kvmModules = []string{"irqbypass.ko", "kvm.ko", "kvm-amd.ko", "kvm-intel.ko"}

// Peer makes the RAM disk of a Linux that runs VMs with KVM and this machine's
// QEMU (package qemu-tests/peer). files are more of its files, by name, or replace some. root is
// the folder of this project's go.mod.
func Peer(ctx context.Context, root string, files map[string][]byte) ([]byte, error) {
	init, err := program(ctx, root, "amd64", "./qemu-tests/peer/host")
	if err != nil {
		return nil, err
	}
	all := maps.Clone(files)
	all["init"] = init
	sources := map[string]string{}
	for _, m := range kvmModules {
		sources["modules/"+m] = filepath.Join(root, "build/cache/kvm", m)
	}
	for _, r := range peerROMs {
		sources["usr/share/qemu/"+r] = findROM(r)
	}
	libraries, err := librariesOf(ctx, peerQEMU)
	if err != nil {
		return nil, err
	}
	for _, name := range append(libraries, peerQEMU) {
		sources[name[1:]] = name
	}
	for name, source := range sources {
		if all[name] != nil {
			continue
		}
		if all[name], err = os.ReadFile(source); err != nil {
			return nil, fmt.Errorf("initramfs: peer: %w (scripts/install.sh installs it)", err)
		}
	}
	return archive(withFolders(all))
}

// findROM gives the path of a ROM, or where it should be.
func findROM(name string) string {
	for _, dir := range romDirs {
		if p := filepath.Join(dir, name); exists(p) {
			return p
		}
	}
	return filepath.Join(romDirs[0], name)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// librariesOf gives the paths of the shared libraries that a program needs, its
// loader among them.
func librariesOf(ctx context.Context, program string) ([]string, error) {
	out, err := exec.CommandContext(ctx, "ldd", program).Output()
	if err != nil {
		return nil, fmt.Errorf("ldd %s: %w", program, err)
	}
	return libraryPaths(string(out)), nil
}

// libraryPaths reads what ldd prints: "name => path (address)", and for the
// loader "path (address)".
func libraryPaths(text string) []string {
	var paths []string
	for line := range strings.Lines(text) {
		for _, word := range strings.Fields(line) {
			if strings.HasPrefix(word, "/") {
				paths = append(paths, word)
			}
		}
	}
	return paths
}

// withFolders returns the records for files and for the folders that contain
// them. Each folder precedes its contents.
func withFolders(files map[string][]byte) []cpio.Record {
	folders := map[string]bool{".": true}
	for _, r := range base() {
		folders[r.Name] = true
	}
	var records []cpio.Record
	var add func(dir string)
	add = func(dir string) {
		if folders[dir] {
			return
		}
		add(path.Dir(dir))
		folders[dir] = true
		records = append(records, cpio.Directory(dir, 0o755))
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		add(path.Dir(name))
		records = append(records, cpio.StaticFile(name, string(files[name]), 0o755))
	}
	return records
}
