//go:build linux

package targettest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// nasPorts are the ports of NFS, the port mapper and the MOUNT service.
var nasPorts = []string{"2049", "111", "20048"}

// BootNAS boots a Linux that has the kernel's NFS server and NFS-Ganesha, and
// starts neither. Its disk is a file in dir. Unless an earlier boot has left
// that file, it is created with the given size, such as 256M. more holds the
// QEMU arguments that give the VM a NIC.
func BootNAS(build, dir, size string, more ...string) (*VM, error) {
	disk := filepath.Join(dir, "nas.img")
	if _, err := os.Stat(disk); errors.Is(err, fs.ErrNotExist) {
		if out, err := exec.Command("/sbin/mke2fs", "-q", "-t", "ext4", "-b", "4096", "-m", "0", disk, size).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("mke2fs: %w: %s", err, out)
		}
	}
	kernel := "drivers/boot/vmlinuz"
	if found, _ := filepath.Glob(filepath.Join(build, "cache", kernel+"-*")); len(found) == 1 { // the pattern is valid
		kernel = "drivers/boot/" + filepath.Base(found[0])
	}
	drive := "file=" + strings.ReplaceAll(disk, ",", ",,") + ",if=virtio,format=raw,cache=unsafe"
	return Boot(build, dir, kernel, "nas", append(more, "-m", "512", "-drive", drive)...)
}

// StartNAS boots the NAS with a NIC that Dial can reach. The VM's first portal
// is its NFS port. The NAS sees connections from unprivileged ports of
// 10.0.2.2.
func StartNAS(build, dir, size string) (*VM, error) {
	addresses, err := FreeAddresses(len(nasPorts))
	if err != nil {
		return nil, err
	}
	network := "user,id=nas,restrict=on"
	for i, port := range nasPorts {
		network += fmt.Sprintf(",hostfwd=tcp:%s-:%s", addresses[i], port)
	}
	v, err := BootNAS(build, dir, size, "-netdev", network, "-device", "virtio-net-pci,netdev=nas,romfile=")
	if err == nil {
		v.Portals = addresses
	}
	return v, err
}

// Dial connects to a port of a VM that StartNAS has booted. It ignores the host
// in address.
func (v *VM) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(address)
	i := slices.Index(nasPorts, port)
	if i < 0 {
		return nil, fmt.Errorf("the NAS has no port %q", port)
	}
	return new(net.Dialer).DialContext(ctx, network, v.Portals[i])
}
