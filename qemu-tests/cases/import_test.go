package cases

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/imports/vsphere/vspheretest"
	"ringo/internal/wait"
	qt "ringo/qemu-tests"
	"ringo/storage/diskimage/imagetest"
	"ringo/storage/nfs/memserver"
)

const debianOnProxmox = `name: debian
memory: 768
ostype: l26
boot: order=scsi0
scsihw: virtio-scsi-single
scsi0: nas:100/base-100-disk-0.qcow2/101/vm-101-disk-0.qcow2,size=2049M
net0: virtio=BC:24:11:0A:0B:0C,bridge=vmbr0
smbios1: uuid=6f1c2a54-3b7d-4e19-8a60-5d2c9e4b7f31
`

// TestImports: a node imports a linked clone of Proxmox VE from an NFS share, and its Debian boots by its own
// GRUB and serves a page. The node also imports a running VM from a simulated vCenter Server.
func TestImports(t *testing.T) {
	schedule(t)
	const host = "10.0.2.2" // QEMU leads it to loopback
	nas := memserver.New(memserver.Options{Exports: []memserver.Export{{Path: "/pve"}}})
	defer nas.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go nas.Serve(l)
	putLinkedDebian(t, nas)

	vcenter := vspheretest.New(t, vspheretest.Small(1))
	running := vcenter.Live("DC0_H0_VM0", vspheretest.Options{Delta: imagetest.SESparse, Tracking: true}, bytes.Repeat([]byte("old "), 1<<20))
	vcenter.OnCall(func(method string) bool {
		if method == "CreateSnapshot_Task" || method == "ShutdownGuest" {
			running.Write(0, imagetest.Write{At: 512 * rand.IntN(8000), Data: bytes.Repeat([]byte("new "), 2048)})
		}
		return true
	})
	login := vcenter.Login()
	login.Host = strings.Replace(login.Host, "127.0.0.1", host, 1)

	s := qt.Case{
		Name: "imports", SMP: 2, Memory: "2G", Timeout: 45 * time.Minute, Exit: qt.Killed, Forbid: []string{vspheretest.Password},
		Args: slices.Concat(nodeDisks()[:4], []string{"-drive", "if=none,driver=null-co,size=3G,read-zeroes=on,snapshot=on,id=p", "-device", "nvme,drive=p,serial=pool"}),
		Config: fmt.Sprintf(`
node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme1n1}]
shares: [{name: nas, url: "nfs://%s:%d/pve"}]
`, host, l.Addr().(*net.TCPAddr).Port),
	}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		n := nodes[0]
		run := func(request v1.NewImport) error {
			began := time.Now()
			task, err := n.Imports().Start(ctx, request)
			if err == nil {
				err = n.Watch(ctx, task.ID, func(now v1.Task) { task = now })
			}
			t.Logf("%s, %v: %s", task.What, time.Since(began), task.Result)
			return err
		}
		var got bytes.Buffer
		return inOrder(
			func() error { return n.AwaitAPI(ctx) },
			func() error { return n.Volumes().CreatePool(ctx, "main", v1.NewPool{}) },
			func() error {
				return run(v1.NewImport{VSphere: &login, Path: "DC0_H0_VM0", Warm: true, Shutdown: true, Choices: &v1.ImportChoices{Name: "warm", Pool: "main"}})
			},
			func() error { return n.Download(ctx, "main/warm-disk0", &got, nil) },
			func() error {
				if !bytes.Equal(got.Bytes(), running.Content(0)) || running.Snapshots() != nil {
					return errors.New("the disk differs from that on vSphere, or a snapshot is left")
				}
				return nil
			},
			func() error {
				return run(v1.NewImport{Share: "nas", Path: "101.conf", Choices: &v1.ImportChoices{Pool: "main", Start: true}})
			},
			func() error { return n.AwaitOutput(ctx, "debian", "debian login: ") },
			func() error { return awaitDebiansPage(ctx, n) },
		)
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

// putLinkedDebian stores a template with the root file system, and a clone of it that adds the partition table and GRUB.
func putLinkedDebian(t *testing.T, nas *memserver.Server) {
	const rootStart, grubs = 1 << 20, "/usr/lib/grub/i386-pc"
	dir := t.TempDir()
	run := func(command string, more ...string) {
		words := append(strings.Fields(command), more...)
		c := exec.Command(words[0], words[1:]...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		require.NoError(t, err, "%s: %s", command, out)
	}
	read := func(name string) []byte {
		content, err := os.ReadFile(name)
		require.NoError(t, err)
		return content
	}
	root, err := filepath.Abs(filepath.Join(lab.Build, debianImage))
	require.NoError(t, err)
	const menu = "set root=hd0,msdos1\nlinux /vmlinuz root=LABEL=root console=ttyS0 quiet cryptomgr.notests\ninitrd /initrd.img\nboot\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "grub.cfg"), []byte(menu), 0o600))
	run("grub-mkimage -d " + grubs + " -O i386-pc -p /boot/grub -c grub.cfg -o core.img biosdisk part_msdos ext2 linux")
	loader := append(read(grubs+"/boot.img"), read(filepath.Join(dir, "core.img"))...)
	copy(loader[446:510], append([]byte{0x80, 0, 0, 0, 0x83, 0, 0, 0}, make([]byte, 56)...))
	binary.LittleEndian.PutUint32(loader[454:], rootStart/512)
	binary.LittleEndian.PutUint32(loader[458:], 2<<30/512)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "loader"), loader, 0o600))

	const base, clone = "100/base-100-disk-0.qcow2", "101/vm-101-disk-0.qcow2"
	run("mkdir 100 101")
	run("truncate -s 1M gap")
	run("qemu-img convert -f raw -O qcow2 gap", root, base)
	run("qemu-img create -f qcow2 -F qcow2 -b ../" + base + " " + clone)
	run("qemu-io "+clone, "-c", fmt.Sprint("write -s loader 0 ", len(loader)))
	run("qemu-img snapshot -c installed " + clone)
	for _, name := range []string{base, clone} {
		nas.Put("/pve/images/"+name, read(filepath.Join(dir, name)))
	}
	nas.Put("/pve/101.conf", []byte(debianOnProxmox))
}

// awaitDebiansPage fetches the page of the first guest with DHCP.
func awaitDebiansPage(ctx context.Context, n *qt.Managed) error {
	address, err := forwardToGuest(n, 80)
	for client := (&http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{}}); err == nil && wait.Sleep(ctx, time.Second); {
		if answer, err := client.Get("http://" + address); err == nil {
			page, _ := io.ReadAll(answer.Body)
			answer.Body.Close()
			if bytes.Contains(page, []byte("Debian, in a VM of Ringo")) {
				return nil
			}
		}
	}
	return errors.Join(err, ctx.Err())
}
