package cases

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	qt "ringo/qemu-tests"
)

// debianImage is the disk that scripts/debian.sh makes.
const debianImage = "cache/debian.img"

// debian is an ordinary Debian in a VM, its root file system on an NVMe disk of the
// machine.
func debian(name, about, options string) qt.Case {
	return qt.Case{
		Name: name, About: about, SMP: 3, Memory: "2G", Timeout: 15 * time.Minute, Exit: qt.Killed, NVMe: debianImage,
		Config: `
networks: [{name: lan, uplinks: [eth0]}]
vms:
- name: debian
  memory: 768M
  vcpus: 2
  kernel: vmlinuz
  initrd: initrd
  cmdline: 'console=ttyS0 root=/dev/vda quiet cryptomgr.notests ` + options + `'
  disks: [{device: nvme0n1}]
  nics: [{network: lan}]
`,
		Files: map[string]qt.Source{"vmlinuz": {Build: "cache/debian-vmlinuz"}, "initrd": {Build: "cache/debian-initrd"}},
	}
}

// packages is a script for Debian. It makes two packages, of which one needs the other,
// and a repository of them, and installs them from there.
const packages = `set -e
systemctl stop apt-daily.timer
mkdir -p /srv/repository
cd /srv/repository
package() {
	mkdir -p $1/DEBIAN $1/usr/bin
	printf 'Package: %s\nDepends: %s\nVersion: 1\nArchitecture: all\nMaintainer: root <root@debian>\nDescription: a test\n' $1 $2 >$1/DEBIAN/control
	printf '#!/bin/sh\n%s\n' "$3" >$1/usr/bin/$1
	chmod 755 $1/usr/bin/$1
	dpkg-deb --build $1 $1.deb
	{
		dpkg-deb --field $1.deb
		echo "Filename: ./$1.deb"
		echo "Size: $(stat -c %s $1.deb)"
		echo "SHA256: $(sha256sum <$1.deb | cut -d ' ' -f 1)"
		echo
	} >>Packages
}
package ringo-words dpkg 'echo installed and at work'
package ringo-speaker ringo-words 'exec ringo-words'
echo "deb [trusted=yes] file:/srv/repository ./" >/etc/apt/sources.list
apt-get update
apt-get install -y ringo-speaker
ringo-speaker
exit
`

// debianGuests boots it to its login, installs packages, and has its web server send a
// file to this machine. The file has 100 MB.
func debianGuests() []qt.Case {
	s := debian("linux-debian", "Debian with systemd to its login, packages by apt-get, and a file from its web server to the outside", "")
	s.Args = []string{"-snapshot"} // the image stays as it is
	s.Config = strings.Replace(s.Config, "{device: nvme0n1}", "{device: nvme0n1}, {image: packages}", 1)
	s.Files["packages"] = qt.Source{Bytes: func() []byte { return []byte(packages) }}
	s.Web = compareFile
	s.Script = []qt.Step{
		{Expect: "debian login: "},
		{Expect: "root@debian:~# ", Send: "sh /dev/vdb\r"},
		{Expect: "^installed and at work"},
		{Expect: "root@debian:~# ", Send: "cd /var/www/html; head -c 100M /dev/urandom >file; sha256sum file >new; mv new sum; tail -n +1 -f /var/log/nginx/access.log\r"},
		{Expect: `"GET /file HTTP/1.1" 200`},
		{Expect: `"GET /same HTTP/1.1"`},
	}
	s.Forbid = []string{`"GET /differs HTTP/1.1"`}
	return []qt.Case{s, cloudImage(), demonstration(), vmxDemonstration()}
}

// another is a script for Debian that installs one more kernel, which is the newest by its
// name, and reboots.
const another = `set -e
v=$(uname -r)
cp /boot/vmlinuz-$v /boot/vmlinuz-$v.another
cp /boot/initrd.img-$v /boot/initrd.img-$v.another
update-grub
reboot
`

// cloudImage boots Debian from a disk as images for clouds are, without a kernel in the
// bundle. Another kernel that the guest installs runs after its reboot.
func cloudImage() qt.Case {
	return qt.Case{
		Name: "linux-installed", About: "Debian by the kernel on its disk, with cloud-init, and by another one that it installs", SMP: 3, Memory: "2G",
		Timeout: 15 * time.Minute, Exit: qt.Killed, NVMe: debianImage, Cloud: true,
		Config: `
vms:
- name: debian
  memory: 768M
  vcpus: 2
  cmdline: quiet cryptomgr.notests cloud-init=enabled
  disks: [{device: nvme0n1}, {image: another}]
  cloud-init: {hostname: cloud}
`,
		Files: map[string]qt.Source{"another": {Bytes: func() []byte { return []byte(another) }}},
		Script: []qt.Step{
			{Expect: `device nvme0n1 boots "Debian GNU/Linux": "/boot/vmlinuz-\S*-amd64" of partition 1`},
			{Expect: "cloud login: "},
			{Expect: "root@cloud:~# ", Send: "cat /proc/cmdline; sh /dev/vdb\r"},
			{Expect: `BOOT_IMAGE=/boot/vmlinuz-\S*-amd64 root=UUID=.* quiet`},
			{Expect: `Command line: BOOT_IMAGE=/boot/vmlinuz-\S*-amd64.another root=UUID=.* quiet`}, // as the kernel itself says
		},
	}
}

// demonstration is the guest of "make run" with a NIC: its shell answers,
// and its web server has a page.
func demonstration() qt.Case {
	return qt.Case{
		Name: "linux-demo", About: "the shell and the web server of the demonstration's guest", SMP: 3, Memory: "1G", Timeout: 4 * time.Minute, Exit: qt.Killed,
		Args: []string{"-netdev", "user,id=net,restrict=on", "-device", "virtio-net-pci,netdev=net"},
		Config: `
networks: [{name: lan, uplinks: [eth0]}]
vms:
- name: demo
  memory: 256M
  vcpus: 2
  kernel: vmlinuz
  initrd: initramfs
  cmdline: console=ttyS0 quiet cryptomgr.notests
  nics: [{network: lan}]
`,
		Files: map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-demo.cpio"}},
		Script: []qt.Step{
			{Expect: `^\$ `, Send: "wget -O /tmp/page http://10.0.2.15/; cat /tmp/page\r"},
			{Expect: "Hello from a VM of Ringo"},
		},
	}
}

// vmxDemonstration is the same guest on VT-x: it gets an address from Bochs' network,
// and a page from this machine.
func vmxDemonstration() qt.Case {
	s := demonstration()
	s.Name, s.About, s.Emulator = "bochs-linux-network", "a guest on VT-x gets an address and a page from outside", qt.Bochs
	s.SMP, s.Timeout, s.Page = 1, 10*time.Minute, "Hello from outside"
	s.Args = []string{"e1000: enabled=1, mac=52:54:00:12:34:56, ethmod=slirp"}
	s.Script = []qt.Step{
		{Expect: `^\$ `, Send: "wget -O /tmp/page http://10.0.2.2:{port}/; cat /tmp/page\r"},
		{Expect: s.Page},
	}
	return s
}

// compareFile gets a file from the guest once its checksum is there too. What it
// finds is the address that it asks for last, which the guest's console shows.
func compareFile(ctx context.Context, server string) {
	var sum string
	for ; sum == ""; time.Sleep(time.Second) {
		if ctx.Err() != nil {
			return
		}
		short, cancel := context.WithTimeout(ctx, 20*time.Second)
		var text strings.Builder
		if get(short, server+"/sum", &text) == nil {
			sum, _, _ = strings.Cut(text.String(), " ")
		}
		cancel()
	}
	got, verdict := sha256.New(), "/same"
	if err := get(ctx, server+"/file", got); err != nil || hex.EncodeToString(got.Sum(nil)) != sum {
		verdict = "/differs"
	}
	_ = get(ctx, server+verdict, io.Discard) // there is no such file; the request counts
}

// get writes what a web server has at an address.
func get(ctx context.Context, address string, to io.Writer) error {
	ask, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(ask)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", address, answer.Status)
	}
	_, err = io.Copy(to, answer.Body)
	return err
}
