package cases

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/extract"
	"ringo/internal/fileproto"
	qt "ringo/qemu-tests"
	"ringo/testkit/sshtest"
	"ringo/testkit/tier"
)

// TestFilesInBackups has the driver pack's Linux read the disks of scripts/filesystems.sh, from a backup on OpenSSH and from
// a snapshot.
func TestFilesInBackups(t *testing.T) {
	schedule(t)
	sums, err := os.ReadFile(filepath.Join(lab.Build, qt.FileSystems, "sums"))
	if err != nil {
		tier.Missing(t, "the disks are missing; run: make build/"+qt.FileSystems)
	}
	ssh := sshtest.Start(t, lab.Build)
	s := qt.FileSystemsCase("files", func(ctx context.Context, n *qt.Managed) error {
		r := &fileRun{t: t, ctx: ctx, node: n, sums: string(sums)}
		target := v1.BackupTarget{Name: "sftp", URL: ssh.URL("10.0.2.2", "backups"), HostKey: ssh.HostKey}
		return inOrder(
			func() error { return n.DefineFileGuest(ctx) },
			func() error { return n.BackUpFileGuest(ctx, target, ssh.Key) },
			func() error { return r.open(v1.FileSource{VM: qt.FileGuest}) },
			r.checkSums, r.checkJournals, r.checkUnreadable, r.checkSparse,
			r.checkMissingDisk, r.checkSnapshot,
			func() error { return r.open(v1.FileSource{VM: qt.FileGuest}) },
			r.checkMany,
		)
	})
	s.SMP = 2
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

// fileRun has the checks. They fail the test themselves, and return an error only if the next cannot follow.
type fileRun struct {
	t     *testing.T
	ctx   context.Context
	node  *qt.Managed
	sums  string
	files client.Files
}

// describeFileSystems leaves out sizes and labels.
func describeFileSystems(l v1.FileListing) (all []string) {
	for _, f := range l.FileSystems {
		all = append(all, strings.Join(strings.Fields(fmt.Sprintln(f.Name, f.Type, f.MountPoint, f.Problem, f.Warning)), " "))
	}
	return all
}

func (r *fileRun) open(source v1.FileSource) (err error) {
	var top v1.FileListing
	if r.files, top, err = r.node.FirstListing(r.ctx, source, ""); err != nil {
		return err
	}
	assert.Empty(r.t, top.Warnings)
	assert.ElementsMatch(r.t, []string{
		"disk0p1 vfat /boot/efi",
		"disk0p2 ext4 /",
		"disk0p4 crypto_LUKS it is encrypted with LUKS",
		"disk0p5 btrfs /home",
		"disk1p2 ntfs C:/",
		"data/srv xfs /srv",
		"data/thin ext4 /var/thin",
	}, describeFileSystems(top))
	return nil
}

func (r *fileRun) download(path, format string) ([]byte, error) {
	content, err := r.files.Open(r.ctx, path, format)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return io.ReadAll(content)
}

func (r *fileRun) checkSums() error {
	for line := range strings.Lines(r.sums) {
		want, name, _ := strings.Cut(strings.TrimRight(line, "\r\n"), "  ")
		path := "/" + name
		if rest, ok := strings.CutPrefix(name, "/windows"); ok {
			path = "c:" + strings.ToUpper(rest[:len("/Users")]) + rest[len("/Users"):]
		}
		data, err := r.download(fileproto.Escape(path), v1.FileFormatRaw)
		if assert.NoError(r.t, err, "%q", path) {
			got := sha256.Sum256(data)
			assert.Equal(r.t, want, hex.EncodeToString(got[:]), "%q", path)
		}
	}
	archive, err := r.download("/usr/lib/sites", v1.FileFormatZip) // an absolute link
	if err != nil {
		return err
	}
	z, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err == nil {
		_, err = z.Open("sites/default")
	}
	return err
}

func (r *fileRun) checkJournals() error {
	for path, want := range map[string]string{"/etc/newest": "only in the journal\n", "/srv/newest": "only in the log\n"} {
		data, err := r.download(path, v1.FileFormatRaw)
		assert.NoError(r.t, err)
		assert.Equal(r.t, want, string(data))
	}
	return nil
}

func (r *fileRun) checkUnreadable() error {
	for _, path := range []string{"C:/Shares/deduplicated", "C:/Shares/placeholder"} {
		_, err := r.download(path, v1.FileFormatRaw)
		assert.ErrorContains(r.t, err, "Windows keeps its content elsewhere", path)
	}
	_, err := r.download("C:/Shares", v1.FileFormatZip)
	assert.ErrorIs(r.t, err, io.ErrUnexpectedEOF)
	_, err = r.files.List(r.ctx, "/secret", "")
	assert.ErrorContains(r.t, err, "the guest mounts /dev/mapper/secret here")
	return nil
}

// extract copies a folder to this PC, and returns its path.
func (r *fileRun) extract(path string) (extract.Result, error) {
	stream, err := r.files.Open(r.ctx, path, v1.FileFormatStream)
	if err != nil {
		return extract.Result{}, err
	}
	defer stream.Close()
	return extract.Into(r.t.TempDir(), stream, extract.Options{
		Missed:   func(path, why string) { r.t.Errorf("%s: %s", path, why) },
		Progress: func(uint64, uint64) {},
	})
}

func (r *fileRun) checkSparse() error {
	const partSize = 64 << 10
	done, err := r.extract("/big")
	if err != nil {
		return err
	}
	part, err := os.ReadFile(filepath.Join(done.Path, "part"))
	if err != nil {
		return err
	}
	sparse, err := os.Open(filepath.Join(done.Path, "sparse"))
	if err != nil {
		return err
	}
	defer sparse.Close()
	assert.EqualValues(r.t, 5<<30+partSize, done.Bytes)
	got, zeroes := make([]byte, partSize), make([]byte, partSize)
	for at, want := range map[int64][]byte{0: part, partSize: zeroes, 4<<30 - partSize: part, 4 << 30: zeroes, 5<<30 - partSize: part} {
		_, err := sparse.ReadAt(got, at)
		assert.True(r.t, err == nil && bytes.Equal(want, got), "at %d: %v", at, err)
	}
	return nil
}

// checkMissingDisk reads the first disk alone, which has half of the volume group.
func (r *fileRun) checkMissingDisk() error {
	files, top, err := r.node.FirstListing(r.ctx, v1.FileSource{VM: qt.FileGuest, Disks: []int{0}}, "")
	if err != nil {
		return err
	}
	assert.Contains(r.t, describeFileSystems(top), "data/srv unknown /srv a part of it is on a disk that is missing")
	_, err = files.List(r.ctx, "/srv", "")
	assert.ErrorContains(r.t, err, "a part of it is on a disk that is missing")
	return files.Close(r.ctx)
}

// checkSnapshot also deletes the snapshot while its helper runs.
func (r *fileRun) checkSnapshot() error {
	api, source := r.node.Snapshots(), v1.FileSource{VM: qt.FileGuest, Snapshot: "monday"}
	task, err := api.Take(r.ctx, qt.FileGuest, v1.NewSnapshot{Name: source.Snapshot})
	if err != nil {
		return err
	}
	return inOrder(
		func() error { return r.node.Wait(r.ctx, task.ID, nil) },
		func() error { return r.open(source) },
		r.checkSums, r.checkJournals,
		func() error { return api.Delete(r.ctx, qt.FileGuest, source.Snapshot) },
	)
}

func (r *fileRun) checkMany() error {
	done, err := r.extract("/srv/many")
	if err != nil {
		return err
	}
	written, err := os.ReadDir(done.Path)
	if len(written) != 100_000 {
		err = errors.Join(err, fmt.Errorf("%d of 100,000 files have arrived", len(written)))
	}
	return err
}
