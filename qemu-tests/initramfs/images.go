package initramfs

import (
	"bytes"
	"context"
	"fmt"

	"github.com/u-root/u-root/pkg/cpio"
)

// Image is one kind of initial RAM disk.
type Image struct {
	Name  string // demo, test, test32, stack, path, thin, kexec, lio, nvmet, bond, agent or bench
	about string
	files func(ctx context.Context, root string) ([]cpio.Record, error)
}

// Images lists all kinds.
func Images() []Image {
	return []Image{
		{"demo", "u-root's shell and commands", demoFiles},
		{"test", "reports, checks and powers off", testFiles},
		{"test32", "the same for a 32-bit kernel", test32Files},
		{"stack", "measures the node's own TCP/IP on Linux", stackFiles},
		{"path", "measures Linux's initiators and TCP", pathFiles},
		{"thin", "measures dm-thin and qcow2", thinFiles},
		{"netfilter", "measures nftables", netfilterFiles},
		{"web", "measures nginx and Redis", webFiles},
		{"postgres", "measures PostgreSQL", postgresFiles},
		{"kexec", "starts Ringo by kexec", kexecFiles},
		{"lio", "serves a LUN by Linux's iSCSI target", lioFiles},
		{"nvmet", "serves a namespace by Linux's NVMe/TCP target", nvmetFiles},
		{"nas", "serves NFS by Linux's server or by NFS-Ganesha", nasFiles},
		{"nfs-client", "measures Linux's NFS client", nfsClientFiles},
		{"bond", "is the other end of a node's bonds", bondFiles},
		{"switch", "is a bridge with VLANs, and an iSCSI target", switchFiles},
		{"agent", "the test program with Debian's qemu-guest-agent", agentFiles},
		{"usb", "the test program with the USB drivers of the driver pack's kernel", usbFiles},
		{"bench", "prints the time of its first instruction", benchFiles},
	}
}

// Find gives the image of a name.
func Find(name string) (Image, error) {
	for _, i := range Images() {
		if i.Name == name {
			return i, nil
		}
	}
	return Image{}, fmt.Errorf("initramfs: there is no image %q", name)
}

// FileName is the name of the image's file: initramfs-demo.cpio.
func (i Image) FileName() string { return "initramfs-" + i.Name + ".cpio" }

// String describes the image in a line.
func (i Image) String() string { return i.Name + ": " + i.about }

// Build makes the archive, not compressed: an emulated processor is slow at
// that. root is the folder of this project's go.mod.
func (i Image) Build(ctx context.Context, root string) ([]byte, error) {
	records, err := i.files(ctx, root)
	if err != nil {
		return nil, fmt.Errorf("initramfs: %s: %w", i.Name, err)
	}
	data, err := archive(records)
	if err != nil {
		return nil, fmt.Errorf("initramfs: %s: %w", i.Name, err)
	}
	return data, nil
}

// archive returns a cpio archive of the records that every image has, followed
// by records.
func archive(records []cpio.Record) ([]byte, error) {
	var out bytes.Buffer
	w := cpio.Newc.Writer(&out)
	if err := cpio.WriteRecords(w, append(base(), records...)); err != nil {
		return nil, err
	}
	if err := cpio.WriteTrailer(w); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// base is what every image has: the folders for mounts, and the console,
// which the kernel opens for init before anything is mounted.
func base() []cpio.Record {
	return []cpio.Record{
		cpio.Directory("dev", 0o755),
		cpio.CharDev("dev/console", 0o600, 5, 1),
		cpio.CharDev("dev/null", 0o666, 1, 3),
		cpio.Directory("proc", 0o755),
		cpio.Directory("sys", 0o755),
		cpio.Directory("tmp", 0o777),
	}
}
