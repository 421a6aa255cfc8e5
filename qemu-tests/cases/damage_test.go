package cases

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

const (
	guestText = "the text of a guest, in plain.."
	textLines = 1 << 16 // of 32 bytes
)

// TestDamageInAnEncryptedMirror: a Linux guest copies its text within a volume of an encrypted local pool. Then a
// block of each disk decays. The guest reads all of its text, a scrub restores both disks, and the pool unlocks
// after a restart.
func TestDamageInAnEncryptedMirror(t *testing.T) {
	schedule(t)
	dir, args := t.TempDir(), slices.Concat(nodeDisks(), qt.Resettable)
	for _, name := range []string{"a", "b"} {
		file := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(file, make([]byte, 64<<20), 0o600))
		args = append(args, "-drive", "if=none,format=raw,id=disk-"+name+",file="+file, "-device", "nvme,drive=disk-"+name+",serial="+name)
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "text"), []byte(strings.Repeat(guestText+"\n", textLines)+strings.Repeat("\n", 32*textLines)), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "vm.yaml"), []byte(`
{name: reader, memory: 192M, kernel: vmlinuz, initrd: initramfs, cmdline: console=ttyS0 quiet cryptomgr.notests, disks: [{volume: vault/text}], autostart: true}
`), 0o600))
	report(t, lab.Run(t.Context(), qt.Case{
		Name: "damage", SMP: 2, Timeout: 10 * time.Minute, Exit: qt.Killed, Args: args,
		Files: map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-demo.cpio"}},
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: admin, uplinks: [eth0], addresses: 10.0.2.100/24}
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error { return damageAndScrub(ctx, nodes[0], dir) },
	}, 0))
}

func damageAndScrub(ctx context.Context, n *qt.Managed, dir string) error {
	ringoctl := func(args ...string) func() error {
		return func() error {
			all := append([]string{"--config", n.Keys, "--node", n.Name + "=" + n.Config.Address}, args...)
			if out, err := exec.CommandContext(ctx, filepath.Join(lab.Build, "ringoctl"), all...).CombinedOutput(); err != nil {
				return fmt.Errorf("ringoctl %q: %w: %s", args, err, out)
			}
			return nil
		}
	}
	counts := func(step, first string) func() error {
		return func() error { return countText(ctx, n, step, first) }
	}
	var repaired func() error
	for _, step := range []func() error{
		func() error { return n.AwaitAPI(ctx) },
		ringoctl("pool", "create", "vault", "serial-a", "serial-b", "--encrypt", "--unlock", "boot-disk", "--recovery-key-file", filepath.Join(dir, "key")),
		ringoctl("volume", "upload", filepath.Join(dir, "text"), "vault/text"),
		ringoctl("vm", "create", "-f", filepath.Join(dir, "vm.yaml")),
		ringoctl("vm", "start", "reader"),
		counts("copied", "dd if=/dev/vda of=/dev/vda bs=1M count=2 seek=2 conv=notrunc; sync"),
		func() (err error) {
			repaired, err = decay(filepath.Join(dir, "a"), filepath.Join(dir, "b"))
			return err
		},
		counts("damaged", "sync"),
		ringoctl("pool", "scrub", "vault", "--wait"),
		func() error { return repaired() },
		func() error { return n.Restart(ctx) },
		func() error { return n.AwaitVM(ctx, "reader") },
		counts("restarted", "sync"),
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// countText has the guest run a command, and then count the lines of its text on the disk.
func countText(ctx context.Context, n *qt.Managed, step, first string) error {
	if err := n.AwaitOutput(ctx, "reader", `(?m)^\$ `); err != nil {
		return err
	}
	c, err := n.Console(ctx, "reader", 0, false)
	if err != nil {
		return err
	}
	defer c.CloseNow()
	line := fmt.Sprintf("%s; echo 3 >/proc/sys/vm/drop_caches; echo %s=$(dd if=/dev/vda bs=1M | grep -Fc '%s').\r", first, step, guestText)
	if err := c.Write(ctx, websocket.MessageBinary, []byte(line)); err != nil {
		return err
	}
	got, err := n.FindOutput(ctx, "reader", step+`=\d*\.`)
	if want := fmt.Sprintf("%s=%d.", step, 2*textLines); err == nil && got != want {
		return fmt.Errorf("the guest says %s, not %s", got, want)
	}
	return err
}

// decay flips a bit in another block of ciphertext on each disk. repaired checks that both are as before.
func decay(disks ...string) (repaired func() error, err error) {
	const block = 4096
	var checks []func() error
	for i, file := range disks {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var random []int
		for at := 0; at < len(data); at += block {
			if bytes.Count(data[at:at+block], []byte{0}) < block/64 {
				random = append(random, at)
			}
		}
		if plain := bytes.Contains(data, []byte(guestText)); plain || len(random) < 2*32*textLines/block {
			return nil, fmt.Errorf("%s has %d blocks of ciphertext; plaintext: %v", file, len(random), plain)
		}
		at := random[len(random)*(1+2*i)/4]
		f, err := os.OpenFile(file, os.O_WRONLY, 0)
		if err != nil {
			return nil, err
		}
		_, err = f.WriteAt([]byte{data[at] ^ 1}, int64(at))
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, err
		}
		checks = append(checks, func() error {
			now, err := os.ReadFile(file)
			if err == nil && now[at] != data[at] {
				err = fmt.Errorf("%s is still damaged at byte %d", file, at)
			}
			return err
		})
	}
	return func() (err error) {
		for _, check := range checks {
			err = errors.Join(err, check())
		}
		return err
	}, nil
}
