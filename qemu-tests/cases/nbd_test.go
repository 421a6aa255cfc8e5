package cases

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/ctl/nbdbridge"
	"ringo/testkit/tier"
)

// TestNBD backs up a running Linux guest with the manual's script and Debian's NBD clients, in full and by increments. The
// guest then goes on from an increment that was written back by NBD.
func TestNBD(t *testing.T) {
	schedule(t)
	for _, program := range []string{"nbdinfo", "nbdcopy", "qemu-img", "jq"} {
		if _, err := exec.LookPath(program); err != nil {
			tier.Missing(t, err, "; run scripts/install.sh nbd")
		}
	}
	manual, err := os.ReadFile("../../docs/operate/nbd.md")
	require.NoError(t, err)
	script := regexp.MustCompile("(?s)```sh\n(#!/bin/sh.*?)```").FindSubmatch(manual)
	require.NotNil(t, script, "the manual has no script")
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "backup.sh"), script[1], 0o600))
	s := backupNode("nbd", func(r *backupRun) error {
		return inOrder(func() error { return r.prepare(nil) }, (&nbdRun{backupRun: r, folder: folder}).run)
	})
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

// nbdRun makes a chain of backups in the subfolders 1, 2 and so on of a folder.
type nbdRun struct {
	*backupRun
	folder     string
	backups    int
	checkpoint string
}

// run begins and ends with a running guest.
func (r *nbdRun) run() error {
	var flushed int
	var stopped, restored bytes.Buffer
	return inOrder(
		func() error { return r.addBackup(nbdbridge.Full) },
		func() error { return r.checkImage(1, 1, r.data) },
		r.works,
		func() error {
			flushed = r.flushed
			return r.addBackup(nbdbridge.Incremental)
		},
		r.checkBitmaps,
		r.works,
		func() error { return r.at.Power(r.ctx, clusterVM, v1.ActionStop) },
		func() error { return r.addBackup(nbdbridge.Incremental) },
		func() error { return r.download(clusterVM, 0, &stopped) },
		func() error { return errors.Join(r.checkImage(3, 0, stopped.Bytes()), r.checkImage(3, 1, r.data)) },
		r.restoreToNewVolume,
		func() error {
			return r.writeVolume("main/web", `qemu-img convert -n -O raw 2/disk0.qcow2 "$RINGO_NBD_URI"`)
		},
		func() error { return r.download(clusterVM, 0, &restored) },
		func() error { return r.checkImage(2, 0, restored.Bytes()) },
		func() error { return r.startFrom(restored.Bytes(), flushed, stopped.Bytes()) },
	)
}

// serve runs a command line of ringoctl that serves NBD to a shell script in the folder. It returns the standard output.
func (r *nbdRun) serve(script string, args ...string) ([]byte, error) {
	args = slices.Concat(args, []string{"--", "sh", "-ec", `cd "$0"; ` + script, r.folder})
	return ringoctlAt(r.ctx, r.at, args...)
}

// addBackup also compares the first disk's chain of images with all that nbdcopy reads of the same snapshot.
func (r *nbdRun) addBackup(mode string) error {
	r.backups++
	script := fmt.Sprintf(`sh backup.sh %[1]d %[2]d
		nbdcopy "$RINGO_NBD_URI" %[1]d/whole.raw
		qemu-img compare -F raw %[1]d/disk0.qcow2 %[1]d/whole.raw`, r.backups, r.backups-1)
	out, err := r.serve(script, "vm", "nbd", clusterVM, "--key-file", filepath.Join(r.folder, "chain.key"), "--since", r.checkpoint)
	if err != nil {
		return err
	}
	var d nbdbridge.VMDescription
	if err := json.Unmarshal(out, &d); err != nil {
		return err
	}
	if len(d.Disks) != 2 || d.Disks[0].Mode != mode || d.Disks[1].Mode != mode {
		return fmt.Errorf("expected two disks in the mode %s: %+v", mode, d.Disks)
	}
	r.checkpoint = d.Checkpoint
	return nil
}

// checkBitmaps looks at the newest increment. The guest writes to parts of its first disk, and never to the second.
func (r *nbdRun) checkBitmaps() error {
	first, err1 := os.ReadFile(filepath.Join(r.folder, fmt.Sprint(r.backups), "disk0.map"))
	second, err2 := os.ReadFile(filepath.Join(r.folder, fmt.Sprint(r.backups), "disk1.map"))
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if !strings.Contains(string(first), "dirty") || !strings.Contains(string(first), "clean") {
		return fmt.Errorf("the first disk is not dirty in parts:\n%s", first)
	}
	if strings.Contains(string(second), "dirty") {
		return fmt.Errorf("the second disk is dirty:\n%s", second)
	}
	return nil
}

// checkImage compares a disk of a backup, with all its backing files.
func (r *nbdRun) checkImage(backup, disk int, want []byte) error {
	raw := filepath.Join(r.folder, "want.raw")
	if err := os.WriteFile(raw, want, 0o600); err != nil {
		return err
	}
	image := filepath.Join(r.folder, fmt.Sprintf("%d/disk%d.qcow2", backup, disk))
	if out, err := exec.CommandContext(r.ctx, "qemu-img", "compare", "-F", "raw", image, raw).CombinedOutput(); err != nil {
		return fmt.Errorf("disk %d of backup %d: %w: %s", disk, backup, err, out)
	}
	return nil
}

func (r *nbdRun) writeVolume(volume, script string) error {
	return errorOf(r.serve(script, "volume", "nbd", volume, "--write"))
}

// restoreToNewVolume has nbdcopy write the second disk.
func (r *nbdRun) restoreToNewVolume() error {
	const volume = "main/restored"
	const script = `qemu-img convert -O raw 3/disk1.qcow2 data.raw; nbdcopy data.raw "$RINGO_NBD_URI"`
	var got bytes.Buffer
	return inOrder(
		func() error { return r.at.Volumes().Create(r.ctx, volume, uint64(len(r.data))) },
		func() error { return r.writeVolume(volume, script) },
		func() error { return r.at.Download(r.ctx, volume, &got, nil) },
		func() error { return r.checkImage(3, 1, got.Bytes()) },
	)
}
