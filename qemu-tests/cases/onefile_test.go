package cases

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// oneFileDisk is a small ext4 with the file /etc/motd.
type oneFileDisk struct {
	t       *testing.T
	image   string
	content []byte
}

func newOneFileDisk(t *testing.T) oneFileDisk {
	d := oneFileDisk{t: t, image: filepath.Join(t.TempDir(), "guest.raw"), content: make([]byte, 300_000)}
	_, _ = rand.NewChaCha8([32]byte{4}).Read(d.content)
	tree := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(tree, "etc"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(tree, "etc/motd"), d.content, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(tree, "etc/fstab"), []byte("LABEL=root / ext4 defaults 0 1\n"), 0o644))
	command(t, 0, "mke2fs", "-q", "-t", "ext4", "-L", "root", "-d", tree, d.image, "8M")
	return d
}

// snapshot gives the disk to a VM that never runs, and takes the snapshot guest@monday.
func (d oneFileDisk) snapshot(ctx context.Context, n *qt.Managed) error {
	return inOrder(
		func() error {
			return errorOf(ringoctlAt(ctx, n, "vm", "create", "guest", "--image", d.image,
				"--firmware", "bios", "--memory", "64M", "--network", "none", "--set", "autostart=false"))
		},
		func() error { return errorOf(ringoctlAt(ctx, n, "snapshot", "create", "guest", "monday")) },
	)
}

// fetch lists and downloads the file from that snapshot, by the commands of the manual.
func (d oneFileDisk) fetch(ctx context.Context, n *qt.Managed) error {
	began := time.Now()
	listing, err := ringoctlAt(ctx, n, "backup", "files", "guest@monday", "/etc")
	if err != nil {
		return err
	}
	d.t.Logf("after %v:\n%s", time.Since(began).Round(time.Second), listing)
	if !strings.Contains(string(listing), "motd") {
		return errors.New("the listing lacks the file")
	}
	into := d.t.TempDir()
	if _, err := ringoctlAt(ctx, n, "backup", "get", "guest@monday", "/etc/motd", "--into", into); err != nil {
		return err
	}
	got, err := os.ReadFile(filepath.Join(into, "motd"))
	if err == nil && !bytes.Equal(got, d.content) {
		return fmt.Errorf("the download of %d bytes differs from the file of %d", len(got), len(d.content))
	}
	return err
}

// TestFilesOnAnInstalledNode reads a file on a node that was installed from the stock image. That medium is gone by then, so
// the driver pack can come only from the node's own disk.
func TestFilesOnAnInstalledNode(t *testing.T) {
	schedule(t)
	reserve(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	m := blankMachine{stock: filepath.Join(lab.Build, "ringo-stock.iso"), uefi: true, cd: true, memory: "1G", cpus: 2}
	if _, err := os.Stat(m.stock); err != nil {
		tier.Missing(t, "there is no stock image; make stock makes it")
	}
	folder, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	_, err = folder.AddUser("ann", v1.RoleAdminister)
	require.NoError(t, err)
	require.NoError(t, folder.WriteUser("ann", folder.Path))
	config, err := client.Keys(folder.Path)
	require.NoError(t, err)
	config.Node = "node1"
	// The end of each step cuts the power.
	step := func(name string, f func(*testing.T, blankLAN, *qt.Managed)) {
		require.True(t, t.Run(name, func(t *testing.T) {
			lan := newBlankLAN(ctx, t, 1)
			config.Address = lan.api["10.0.2.15"]
			n := &qt.Managed{Client: client.New(config), Name: config.Node, Config: config, Keys: folder.Path}
			defer n.Close()
			f(t, lan, n)
		}))
	}
	boot, guest := emptyDisk(t), newOneFileDisk(t)

	step("install", func(t *testing.T, lan blankLAN, n *qt.Managed) {
		_, code := m.bootWith(ctx, t, lan, boot)
		require.NoError(t, errorOf(ringoctlAt(ctx, n, "node", "adopt", n.Config.Address, "--code", code, "--install", "nvme0n1")))
		require.NoError(t, guest.snapshot(ctx, n))
	})
	step("read", func(t *testing.T, lan blankLAN, n *qt.Managed) {
		m.stock = ""
		m.start(ctx, t, lan, boot)
		require.NoError(t, n.CheckSlot(ctx, "a"))
		require.NoError(t, guest.fetch(ctx, n))
	})
}

// TestFilesOnVTx reads a file in Bochs.
func TestFilesOnVTx(t *testing.T) {
	schedule(t)
	guest := newOneFileDisk(t)
	s := qt.Case{
		Name: "bochs-files", Emulator: qt.Bochs, Timeout: 30 * time.Minute, Exit: qt.Killed, Drivers: true, USBDisk: true,
		Config: `
node: {name: "{node}"}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: sda}]
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			n := nodes[0]
			return inOrder(
				func() error { return n.AwaitAPI(ctx) },
				func() error { return n.Volumes().CreatePool(ctx, "main", v1.NewPool{}) },
				func() error { return guest.snapshot(ctx, n) },
				func() error { return guest.fetch(ctx, n) },
			)
		},
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}
