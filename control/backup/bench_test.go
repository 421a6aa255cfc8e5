package backup

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/testkit/peerbench"
)

// resticRepository makes one, and returns a function that measures a command without the derivation of the key.
func resticRepository(b *testing.B, dir string) func(args ...string) peerbench.Cost {
	const program = "../../build/cache/restic/usr/bin/restic"
	require.FileExists(b, program, "run scripts/install.sh restic")
	run := func(args ...string) peerbench.Cost {
		return peerbench.Run(b, program, append([]string{"--no-cache", "-q", "-r", dir}, args...)...)
	}
	run("init", "--repository-version", "2")
	return func(args ...string) peerbench.Cost { return run(args...).Minus(run("cat", "config")) }
}

// backUpFile makes a folder with one backup.
func backUpFile(b *testing.B, dir, name string, size int64) (*Folder, *Disk) {
	file, err := os.Open(name)
	require.NoError(b, err)
	defer file.Close()
	f, err := Open(b.Context(), dir, Add, func() {})
	require.NoError(b, err)
	b.Cleanup(f.Close)
	d, _ := NewDisk(v1.ExportDisk{Source: "volume main/web", Size: uint64(size), Sector: 512}, nil)
	backup := &Backup{Name: "web", Origin: "a", Made: someDay, VM: &VM{Definition: "name: web\n", Disks: []Disk{d}}}
	w, buf := f.Writer(&backup.VM.Disks[0]), make([]byte, chunkSize)
	for at := int64(0); at < size; at += chunkSize {
		_, err := file.ReadAt(buf, at)
		require.NoError(b, err)
		require.NoError(b, w.Write(uint64(at), 0, buf))
	}
	require.NoError(b, w.Finish())
	require.NoError(b, f.Commit(backup))
	return f, &backup.VM.Disks[0]
}

// BenchmarkBesideRestic goes from a file to a folder and back, without a node. Only restic encrypts.
func BenchmarkBesideRestic(b *testing.B) {
	b.Setenv("RESTIC_PASSWORD", "benchmark")
	disk, size := peerbench.Disk(b)
	b.Run("backup", func(b *testing.B) {
		peerbench.Compare(b, size, func() peerbench.Cost {
			return peerbench.Own(func() { backUpFile(b, b.TempDir(), disk, size) })
		}, func() peerbench.Cost { return resticRepository(b, b.TempDir())("backup", disk) })
	})
	b.Run("restore", func(b *testing.B) {
		f, d := backUpFile(b, b.TempDir(), disk, size)
		restic, dir := resticRepository(b, b.TempDir()), b.TempDir()
		restic("backup", disk)
		peerbench.Compare(b, size, func() peerbench.Cost {
			raw := filepath.Join(dir, "raw")
			defer peerbench.Verify(b, disk, raw)
			return peerbench.Own(func() { peerbench.Save(b, raw, io.NewSectionReader(f.Reader(d), 0, size), size) })
		}, func() peerbench.Cost {
			defer peerbench.Verify(b, disk, filepath.Join(dir, disk))
			return restic("restore", "latest", "--target", dir)
		})
	})
}
