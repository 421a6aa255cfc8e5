package repository

import (
	"context"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/backuptest"
	"ringo/control/backup/target"
	"ringo/testkit/alloctest"
	"ringo/testkit/peerbench"
	"ringo/testkit/s3test"
)

const (
	// granule is the unit in which a pool with extents of 1 MiB knows its changes.
	granule = 16 << 10
	// piece is the most that a node's export passes on at once.
	piece = 256 << 10
)

// volume is a VM whose disk is too large for backuptest's map. It has data in each stride's first part.
type volume struct {
	*backuptest.VM
	size, stride, part uint64
	fill               func(p []byte, at uint64)
	changed            []uint64 // the offsets of granules, ascending
	read               uint64
}

func newVolume(name string, size uint64, fill func(p []byte, at uint64)) *volume {
	return &volume{VM: backuptest.NewVM(name, size), size: size, stride: piece, part: piece, fill: fill}
}

func noise(p []byte, at uint64) { backuptest.Fill(p, at+1) }

func (v *volume) Read(_ context.Context, _ string, _ v1.ExportDisk, from uint64, changes bool, write backup.WriteFunc) (err error) {
	buffer := make([]byte, piece)
	pass := func(at, length uint64) error {
		v.fill(buffer[:length], at)
		v.read += length
		return write(at, 0, buffer[:length])
	}
	if changes {
		for i, _ := slices.BinarySearch(v.changed, from); i < len(v.changed) && err == nil; i++ {
			err = pass(v.changed[i], granule)
		}
		return err
	}
	for at := from; at < v.size && err == nil; at += v.stride {
		if err = pass(at, v.part); err == nil && v.part < v.stride {
			err = write(at+v.part, v.stride-v.part, nil)
		}
	}
	return err
}

func (v *volume) backUp(b *testing.B, r *Repository) *backup.Backup {
	e := v.Engine(r)
	e.From, v.read = v, 0
	made, err := e.Run(b.Context())
	require.NoError(b, err)
	return made
}

// scatter notes writes to 1 % of the blocks, and returns their offsets.
func (v *volume) scatter(r *rand.Rand) (written []uint64) {
	v.changed = nil
	for range v.size / block / 100 {
		at := r.Uint64N(v.size/block) * block
		written, v.changed = append(written, at), append(v.changed, at-at%granule)
	}
	slices.Sort(v.changed)
	v.changed = slices.Compact(v.changed)
	return written
}

// peakHeap returns by how many MiB the heap's objects have grown at most while f ran, garbage included.
func peakHeap(f func()) float64 {
	before, peak, done := alloctest.Live(), make(chan int64), make(chan struct{})
	go func() {
		sample, most := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}, int64(0)
		for tick := time.Tick(time.Millisecond); ; <-tick {
			metrics.Read(sample)
			most = max(most, int64(sample[0].Value.Uint64()))
			select {
			case <-done:
				peak <- most
				return
			default:
			}
		}
	}()
	f()
	close(done)
	return float64(<-peak-before) / (1 << 20)
}

// site is an S3 server with one bucket.
type site struct {
	server *s3test.Server
	url    string
	places int
}

func newSite(b *testing.B) *site {
	server := s3test.Start(b, build)
	s := &site{server: server, url: server.Bucket("benchmark", false)}
	b.Setenv("RESTIC_PASSWORD", "benchmark")
	b.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	b.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	b.Setenv("AWS_DEFAULT_REGION", "us-east-1")
	return s
}

func (s *site) newPlace() string {
	s.places++
	return s.url + "/" + strconv.Itoa(s.places)
}

func (s *site) repository(b *testing.B) *Repository {
	return open(b, storeAt(b, s.server, s.newPlace(), 0))
}

// restic makes a repository, and returns a function that measures a command without the derivation of the key.
func (s *site) restic(b *testing.B) func(args ...string) peerbench.Cost {
	const program = build + "/cache/restic/usr/bin/restic"
	require.FileExists(b, program, "run scripts/install.sh restic")
	place := strings.Replace(s.newPlace(), "s3://", "s3:https://", 1)
	run := func(args ...string) peerbench.Cost {
		return peerbench.Run(b, program, append([]string{"--no-cache", "-q", "--cacert", s.server.CAFile, "-r", place}, args...)...)
	}
	run("init", "--repository-version", "2")
	return func(args ...string) peerbench.Cost { return run(args...).Minus(run("cat", "config")) }
}

// stored returns the bytes in the newest place.
func (s *site) stored(b *testing.B) (total float64) {
	require.NoError(b, storeAt(b, s.server, s.url, 0).List(b.Context(), strconv.Itoa(s.places), func(o target.Object) error {
		total += float64(o.Size)
		return nil
	}))
	return total
}

func fileVolume(b *testing.B, name string, size int64) (*volume, *os.File) {
	file, err := os.OpenFile(name, os.O_RDWR, 0)
	require.NoError(b, err)
	b.Cleanup(func() { _ = file.Close() })
	return newVolume("web", uint64(size), func(p []byte, at uint64) {
		_, err := file.ReadAt(p, int64(at))
		require.NoError(b, err)
	}), file
}

func randomDisk(b *testing.B, size int64) string {
	name, data := filepath.Join(b.TempDir(), "disk"), make([]byte, size)
	noise(data, 0)
	require.NoError(b, os.WriteFile(name, data, 0o600))
	return name
}

// BenchmarkS3Speed goes from a file to SeaweedFS over TLS and back, without a node. It counts the client's time.
func BenchmarkS3Speed(b *testing.B) {
	s := newSite(b)
	programs, size := peerbench.Disk(b)
	for _, c := range []struct{ name, disk string }{{"programs", programs}, {"random", randomDisk(b, size)}} {
		b.Run("backup/"+c.name, func(b *testing.B) {
			var own, peer float64
			peerbench.Compare(b, size, func() peerbench.Cost {
				defer func() { own = s.stored(b) }()
				v, _ := fileVolume(b, c.disk, size)
				return peerbench.Own(func() { v.backUp(b, s.repository(b)) })
			}, func() peerbench.Cost {
				defer func() { peer = s.stored(b) }()
				return s.restic(b)("backup", c.disk)
			})
			b.ReportMetric(100*own/float64(size), "%stored")
			b.ReportMetric(100*peer/float64(size), "peer-%stored")
		})
	}
	b.Run("restore", func(b *testing.B) { s.restore(b, programs, size) })
}

// BenchmarkS3Bytes counts bytes, not time, so -benchtime 1x is enough.
func BenchmarkS3Bytes(b *testing.B) {
	s := newSite(b)
	b.Run("scattered/first", s.firstChanges)
	b.Run("scattered/series", s.seriesOfChanges)
	b.Run("heap", s.heap)
}

func (s *site) restore(b *testing.B, disk string, size int64) {
	v, _ := fileVolume(b, disk, size)
	r, restic, dir := s.repository(b), s.restic(b), b.TempDir()
	made := v.backUp(b, r)
	restic("backup", disk)
	peerbench.Compare(b, size, func() peerbench.Cost {
		raw := filepath.Join(dir, "raw")
		defer peerbench.Verify(b, disk, raw)
		return peerbench.Own(func() {
			peerbench.Save(b, raw, io.NewSectionReader(r.Reader(b.Context(), made, &made.VM.Disks[0]), 0, size), size)
		})
	}, func() peerbench.Cost {
		defer peerbench.Verify(b, disk, filepath.Join(dir, disk))
		return restic("restore", "latest", "--target", dir)
	})
}

// firstChanges compares what both add after a full backup and 1 % of scattered writes.
func (s *site) firstChanges(b *testing.B) {
	const size = 256 << 20
	disk := randomDisk(b, size)
	v, file := fileVolume(b, disk, size)
	r, data := s.repository(b), make([]byte, block)
	v.backUp(b, r)
	restic := s.restic(b)
	restic("backup", disk)
	before := s.stored(b)
	for _, at := range v.scatter(rand.New(rand.NewPCG(1, 1))) {
		noise(data, at+1<<50)
		_, err := file.WriteAt(data, int64(at))
		require.NoError(b, err)
	}
	made := v.backUp(b, r)
	restic("backup", disk)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(100*float64(v.read)/float64(size), "%read")
	b.ReportMetric(100*float64(made.VM.Disks[0].Stored)/float64(size), "%stored")
	b.ReportMetric(100*(s.stored(b)-before)/float64(size), "peer-%stored")
}

// seriesOfChanges has such writes before each of many backups, so that regions are rewritten.
func (s *site) seriesOfChanges(b *testing.B) {
	const size, rounds = 2 << 30, 60
	round, r, random := uint64(0), s.repository(b), rand.New(rand.NewPCG(1, 2))
	v := newVolume("web", size, func(p []byte, at uint64) { noise(p, at+round<<50) })
	v.backUp(b, r)
	var worstRead, worstStored, total, heap, space float64
	for round = 1; round <= rounds; round++ {
		v.scatter(random)
		heap = max(heap, peakHeap(func() {
			stored := float64(v.backUp(b, r).VM.Disks[0].Stored)
			worstRead, worstStored, total = max(worstRead, float64(v.read)), max(worstStored, stored), total+stored
			_, err := r.Prune(b.Context(), "web", keepLast(1))
			require.NoError(b, err)
		}))
		space = max(space, s.stored(b))
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(100*worstRead/size, "worst-%read")
	b.ReportMetric(100*worstStored/size, "worst-%stored")
	b.ReportMetric(100*total/rounds/size, "mean-%stored")
	b.ReportMetric(100*space/size, "worst-%space")
	b.ReportMetric(heap, "heap-MiB")
	require.LessOrEqual(b, max(worstRead, worstStored), 0.2*size)
	require.LessOrEqual(b, heap, 128.0)
}

func (s *site) heap(b *testing.B) {
	full, thin := newVolume("full", 1<<30, noise), newVolume("thin", 4<<40, noise)
	thin.stride, thin.part = 4*regionSize, block
	r := s.repository(b)
	b.ReportMetric(0, "ns/op")
	for unit, v := range map[string]*volume{"MiB-for-1GiB": full, "MiB-for-4TiB-thin": thin} {
		peak := peakHeap(func() { v.backUp(b, r) })
		b.ReportMetric(peak, unit)
		require.LessOrEqual(b, peak, 128.0)
	}
}
