package peerbench

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/cputime"
)

// Cost is the time that some work has taken.
type Cost struct{ CPU, Wall time.Duration }

// Minus returns the difference.
func (c Cost) Minus(o Cost) Cost { return Cost{c.CPU - o.CPU, c.Wall - o.Wall} }

// Own measures a function.
func Own(f func()) Cost {
	began := time.Now()
	cpu := cputime.Of(f)
	return Cost{cpu, time.Since(began)}
}

// Run measures a program, which must succeed.
func Run(b *testing.B, program string, args ...string) Cost {
	c, began := exec.CommandContext(b.Context(), program, args...), time.Now()
	out, err := c.CombinedOutput()
	require.NoError(b, err, "%s", out)
	return Cost{c.ProcessState.UserTime() + c.ProcessState.SystemTime(), time.Since(began)}
}

// median returns the median of each time. Single runs vary severalfold with the state of the page cache.
func median(runs []Cost) Cost {
	var cpu, wall []time.Duration
	for _, c := range runs {
		cpu, wall = append(cpu, c.CPU), append(wall, c.Wall)
	}
	slices.Sort(cpu)
	slices.Sort(wall)
	return Cost{cpu[len(runs)/2], wall[len(runs)/2]}
}

// Compare runs both sides in turn, each on size bytes, and reports their median speeds. With a ratio above 1,
// Ringo is faster.
func Compare(b *testing.B, size int64, own, peer func() Cost) {
	var ownRuns, peerRuns []Cost
	for b.Loop() {
		ownRuns, peerRuns = append(ownRuns, own()), append(peerRuns, peer())
	}
	ours, theirs, megabytes := median(ownRuns), median(peerRuns), float64(size)/1e6
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(megabytes/ours.Wall.Seconds(), "MB/s")
	b.ReportMetric(megabytes/ours.CPU.Seconds(), "MB/CPU-s")
	b.ReportMetric(megabytes/theirs.Wall.Seconds(), "peer-MB/s")
	b.ReportMetric(megabytes/theirs.CPU.Seconds(), "peer-MB/CPU-s")
	b.ReportMetric(theirs.Wall.Seconds()/ours.Wall.Seconds(), "ratio-wall")
	b.ReportMetric(theirs.CPU.Seconds()/ours.CPU.Seconds(), "ratio-CPU")
}

// Disk makes a raw disk of programs and text: the files of the Go toolchain, in whole MiB.
func Disk(b *testing.B) (name string, size int64) {
	root, err := exec.CommandContext(b.Context(), "go", "env", "GOROOT").Output()
	require.NoError(b, err)
	name = filepath.Join(b.TempDir(), "disk")
	disk, err := os.Create(name)
	require.NoError(b, err)
	defer disk.Close()
	files := os.DirFS(string(bytes.TrimSpace(root)))
	require.NoError(b, fs.WalkDir(files, ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		content, err := fs.ReadFile(files, path)
		if err == nil {
			_, err = disk.Write(content)
		}
		size += int64(len(content))
		return err
	}))
	size -= size % (1 << 20)
	require.NoError(b, disk.Truncate(size))
	return name, size
}

// Save writes a stream to a new file of its size in pieces of 1 MiB, as the import into a pool does.
func Save(b *testing.B, name string, r io.Reader, size int64) {
	out, err := os.Create(name)
	require.NoError(b, err)
	defer out.Close()
	require.NoError(b, out.Truncate(size))
	for buf := make([]byte, 1<<20); size > 0; size -= int64(len(buf)) {
		_, err := io.ReadFull(r, buf)
		require.NoError(b, err)
		_, err = out.Write(buf)
		require.NoError(b, err)
	}
}

// Verify compares a result with the disk, and removes it.
func Verify(b *testing.B, disk, result string) {
	Run(b, "cmp", disk, result)
	require.NoError(b, os.Remove(result))
}
