package cases

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// serveFile serves a file's folder, and gives the file's URL for a machine on QEMU's own network.
func serveFile(t *testing.T, file string) string {
	server := httptest.NewServer(http.FileServer(http.Dir(filepath.Dir(file))))
	t.Cleanup(server.Close)
	return strings.Replace(server.URL, "127.0.0.1", "10.0.2.2", 1) + "/" + filepath.Base(file)
}

// TestLoaderNetwork boots the installed folder by the firmware, which gets the image from
// a TFTP server, and by iPXE's build for UEFI.
func TestLoaderNetwork(t *testing.T) {
	tier.SoakOnly(t)
	t.Parallel()
	root := install(t)
	for name, file := range map[string]string{"firmware": "ringo", "iPXE": "ringo.ipxe"} {
		t.Run(name, func(t *testing.T) {
			m := prepared(t, qt.Case{UEFI: true, Volume: true, SMP: 3})
			loader := filepath.Join(m.VolumeImage, "EFI", "BOOT", "BOOTX64.EFI")
			if name == "iPXE" {
				command(t, 0, "cp", "/boot/ipxe.efi", loader)
			} else {
				require.NoError(t, os.Remove(loader))
			}
			_, out := powerOn(t, m, "stdio",
				"-netdev", "user,id=net,bootfile="+file+",tftp="+filepath.Join(root, "usr/share/ringo/pxe"),
				"-device", "virtio-net-pci,netdev=net,romfile=")
			out.expect(t, "Welcome to u-root!")
		})
	}
}

// TestLoaderHTTP: the firmware gets the image from a web server, and the image its bundle, if
// there is one; or the firmware gets all of a CD, makes a disk of it in memory, and starts
// from there.
func TestLoaderHTTP(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		s    qt.Case
		want string
	}{
		"file":  {qt.Case{UEFI: true, Volume: true}, "hello from a tiny guest"},
		"alone": {qt.Case{UEFI: true, Volume: true}, "no bundle: "},
		"CD":    {qt.Case{UEFI: true, CD: true}, "hello from a tiny guest"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "file" {
				tier.SoakOnly(t)
			}
			s := greeting(c.s)
			s.Files["more"] = qt.Source{Bytes: func() []byte { return make([]byte, 3_333_333) }} // it comes in pieces
			m := prepared(t, s)
			file := m.Disc
			if file == "" {
				file = filepath.Join(m.VolumeImage, "EFI", "BOOT", "BOOTX64.EFI")
			}
			if name == "alone" {
				require.NoError(t, os.Remove(filepath.Join(filepath.Dir(file), "ringo.bundle")))
			}
			url := serveFile(t, file)
			m.Disc, m.VolumeImage = "", t.TempDir() // a disk that it cannot start from
			_, out := powerOn(t, m, "stdio",
				"-fw_cfg", "name=opt/org.tianocore/IPv4PXESupport,string=n", "-fw_cfg", "name=opt/org.tianocore/IPv6PXESupport,string=n",
				"-netdev", "user,id=net,bootfile="+url, "-device", "virtio-net-pci,netdev=net,romfile=")
			out.expect(t, ", 2 CPUs at", c.want)
		})
	}
}

// TestLoaderURL: initrd= names a bundle on a web server. Where it cannot be had, the
// firmware's console says why.
func TestLoaderURL(t *testing.T) {
	t.Parallel()
	elsewhere := []string{"-netdev", "user,id=a,net=10.0.3.0/24,restrict=on", "-device", "virtio-net-pci,netdev=a,romfile="}
	near := []string{"-netdev", "user,id=b", "-device", "virtio-net-pci,netdev=b,romfile="}
	for name, c := range map[string]struct {
		suffix string
		cards  []string
		want   string
	}{
		"found":       {"?node=a/b", near, "hello from a tiny guest"},
		"second-card": {"", append(elsewhere, near...), "hello from a tiny guest"},
		"absent":      {".old", near, ".bundle.old was refused"},
		"silent":      {"", elsewhere, ".bundle could not be asked for"},
		"no-card":     {"", nil, ".bundle needs a NIC"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "found" {
				tier.SoakOnly(t)
			}
			m := prepared(t, greeting(qt.Case{UEFI: true}))
			m.Append, m.InitrdPath = "initrd="+serveFile(t, m.InitrdPath)+c.suffix+" panic=halt", ""
			_, out := powerOn(t, m, "stdio", c.cards...)
			out.expect(t, c.want)
			if name == "absent" { // the firmware goes on with its next entry
				out.expect(t, "Start PXE over IPv4")
			}
		})
	}
}

// besideDnsmasq runs QEMU in namespaces of its own, on a wire to dnsmasq, which ends with it.
const besideDnsmasq = `#!/bin/sh -e
[ $$ = 1 ] || exec unshare --map-root-user --net --pid --kill-child "$0" "$@"
ip tuntap add wire mode tap
ip address add 192.168.1.1/24 dev wire
ip link set wire up
dnsmasq --no-daemon --port=0 --no-ping --leasefile-ro --conf-file="$0.conf" 2>&1 &
exec ` + qt.QEMU + ` "$@" -netdev tap,id=net,ifname=wire,script=no,downscript=no
`

// TestLoaderDnsmasq boots by the manual's configuration of dnsmasq, and with the files in a
// folder of the server, whose name dnsmasq gives in an option and not in the packet's header.
func TestLoaderDnsmasq(t *testing.T) {
	tier.SoakOnly(t)
	t.Parallel()
	for name, c := range map[string]struct {
		uefi   bool
		folder string
		change []string // pairs of texts
	}{
		"UEFI":        {uefi: true},
		"UEFI-folder": {true, "nodes", []string{",ringo\n", ",nodes/ringo\n"}},
		"iPXE":        {},
		"PXELINUX":    {change: []string{"ringo.ipxe", "pxelinux.0"}}, // QEMU's cards have iPXE as their ROM
	} {
		t.Run(name, func(t *testing.T) {
			m := prepared(t, greeting(qt.Case{UEFI: c.uefi}))
			root := t.TempDir()
			folder := filepath.Join(root, c.folder)
			require.NoError(t, os.MkdirAll(filepath.Join(folder, "pxelinux.cfg"), 0o755))
			require.NoError(t, os.WriteFile(filepath.Join(folder, "pxelinux.cfg", "default"), []byte(example(t, "pxelinux.cfg")), 0o644))
			command(t, 0, "cp", m.KernelPath, "../../scripts/ringo.ipxe", "/usr/lib/PXELINUX/pxelinux.0", "/usr/lib/syslinux/modules/bios/ldlinux.c32", folder)
			command(t, 0, "cp", m.InitrdPath, filepath.Join(folder, "ringo.bundle"))
			m.Emulator, m.VolumeImage = filepath.Join(t.TempDir(), "machine"), t.TempDir() // a disk that it cannot start from
			conf := strings.NewReplacer(append(c.change, "/srv/pxe", root)...).Replace(example(t, "enable-tftp"))
			require.NoError(t, os.WriteFile(m.Emulator+".conf", []byte(conf), 0o644))
			require.NoError(t, os.WriteFile(m.Emulator, []byte(besideDnsmasq), 0o755))
			card := "virtio-net-pci,netdev=net,bootindex=0"
			if c.uefi {
				card += ",romfile="
			}
			_, out := powerOn(t, m, "stdio", "-device", card)
			require.Equal(t, "hello from a tiny guest", out.until("hello from a tiny guest", "no bundle: "), "%s", out.all)
		})
	}
}
