package nodesim

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/backuptest"
	"ringo/control/backup/repository"
	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
	"ringo/internal/wait"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/medium/mediumtest"
	"ringo/testkit/tier"
)

// debianBoot has the disk requests of a real boot. scripts/boottrace.sh records it, and describes its lines.
//
//go:embed testdata/debian-boot.trace
var debianBoot string

const (
	// The link to the target. Its rate is what TCP gets of 1 Gbit/s, in bytes a second.
	linkRoundTrip = 5 * time.Millisecond
	linkRate      = 117e6

	// The disk begins with data that cannot be compressed. That keeps the copy, which goes in ascending order, busy and
	// away from Debian for the whole boot. Debian's file system follows, and the rest is empty.
	debianAt     = 1 << 30
	debianSize   = 2 << 30
	bootDiskSize = 1 << 40
	// debianNoise is how many bytes of a sector are random, so that it is compressed about as well as Debian's files.
	debianNoise = 196
	// longestPause cuts the recorded pauses. In the long ones the guest may have been idle, which would flatter the ratio.
	longestPause = 100 * time.Millisecond
)

// linkedStore is a target behind the link. Answers queue up for it in the order of their requests.
type linkedStore struct {
	target.Store
	mu   sync.Mutex
	idle time.Time
}

func (s *linkedStore) transfer(ctx context.Context, bytes int) error {
	s.mu.Lock()
	s.idle = time.Now().Add(max(time.Until(s.idle), linkRoundTrip) + time.Duration(float64(bytes)/linkRate*float64(time.Second)))
	took := time.Until(s.idle)
	s.mu.Unlock()
	wait.Sleep(ctx, took)
	return ctx.Err()
}

func (s *linkedStore) Get(ctx context.Context, name, version string, offset int64, p []byte) (int, error) {
	n, err := s.Store.Get(ctx, name, version, offset, p)
	if failed := s.transfer(ctx, n); failed != nil {
		return 0, failed
	}
	return n, err
}

func (s *linkedStore) Put(ctx context.Context, name string, data []byte, o target.PutOptions) error {
	_ = s.transfer(ctx, 0) // the store reports the end of ctx
	return s.Store.Put(ctx, name, data, o)
}

func (s *linkedStore) List(ctx context.Context, dir string, f func(target.Object) error) error {
	_ = s.transfer(ctx, 0)
	return s.Store.List(ctx, dir, f)
}

// guestData begins each sector of the backup.
var guestData = []byte("GUESTDAT")

// metadataDisk stores all but the guest's data, whose gigabytes no figure reads back.
type metadataDisk struct{ *disktest.Sparse }

func (d metadataDisk) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		if r.Op == block.Write && slices.ContainsFunc(r.Pieces, func(p []byte) bool { return bytes.HasPrefix(p, guestData) }) {
			r.Finish(nil, false)
		} else {
			d.Sparse.Submit(queue, []*block.Request{r})
		}
	}
}

// bootDiskVM is the source of the backup.
type bootDiskVM struct{ *backuptest.VM }

func (v bootDiskVM) Open(ctx context.Context, n v1.NewExport) (v1.Export, error) {
	x, err := v.VM.Open(ctx, n)
	x.Text = "name: " + restoredVM + "\nmemory: 2M\nkernel: talk\ndisks: [{volume: fast/" + restoredVM + "}]\n"
	x.Disks[0].Sector = blockSize
	return x, err
}

func (bootDiskVM) Read(_ context.Context, _ string, _ v1.ExportDisk, from uint64, _ bool, write backup.WriteFunc) error {
	data := make([]byte, 256<<10)
	for at := from; at < debianAt+debianSize; at += uint64(len(data)) {
		backuptest.Fill(data, at+1)
		for sector := range slices.Chunk(data, blockSize) {
			copy(sector, guestData)
			if at >= debianAt {
				clear(sector[debianNoise:])
			}
		}
		if err := write(at, 0, data); err != nil {
			return err
		}
	}
	return write(debianAt+debianSize, bootDiskSize-debianAt-debianSize, nil)
}

// replayBoot sends the recorded requests to a disk, and returns how long that takes. The guest computes for the
// recorded time before each request, and does not go on before it has all the answers that it had had by then.
func replayBoot(t *testing.T, d block.Disk) time.Duration {
	began, answers := time.Now(), map[int]chan error{}
	for line := range strings.Lines(debianBoot) {
		var kind string
		var number, microseconds int
		var sector, sectors uint64
		if _, err := fmt.Sscan(line, &kind, &number); kind == "done" && err == nil {
			require.NoError(t, <-answers[number])
			continue
		}
		_, err := fmt.Sscan(line, &kind, &number, &microseconds, &sector, &sectors)
		require.NoError(t, err, line)
		r := &block.Request{Op: map[string]block.Op{"read": block.Read, "write": block.Write, "flush": block.Flush}[kind]}
		if r.Op != block.Flush {
			r.Offset, r.Length = debianAt+sector*blockSize, sectors*blockSize
			r.Pieces = [][]byte{make([]byte, r.Length)}
		}
		time.Sleep(min(time.Duration(microseconds)*time.Microsecond, longestPause))
		answer := make(chan error, 1)
		answers[number] = answer
		go func() { answer <- block.Do(d, r) }()
	}
	return time.Since(began)
}

// ratio logs how a time compares with another, and fails above its limit.
func (w *world) ratio(what string, took, reference time.Duration, limit float64) {
	ratio := took.Seconds() / reference.Seconds()
	w.t.Logf("%-66s %9.2f  (%v and %v; limit %v)", what, ratio, took.Round(time.Millisecond), reference.Round(time.Millisecond), limit)
	if ratio > limit {
		w.t.Fail()
	}
}

func TestFigureLiveRestore(t *testing.T) {
	tier.Long(t)
	bucket, medium := targettest.NewMemory(), mediumtest.Disk(t)
	key, _ := repository.NewKey()
	r, err := repository.OpenOrCreate(t.Context(), bucket, key)
	require.NoError(t, err)
	vm := bootDiskVM{backuptest.NewVM(restoredVM, bootDiskSize)}
	_, err = backup.Engine{From: vm, To: r, VM: restoredVM, Origin: "office"}.Run(t.Context())
	require.NoError(t, err)

	for _, disk := range []struct {
		name  string
		speed disktest.Speed
		flush time.Duration
	}{{"a server's SSD", disktest.ServerSSD, disktest.FlushTimes[0]}, {"a desktop SSD", disktest.DesktopSSD, disktest.FlushTimes[2]}} {
		t.Run(disk.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			synctest.Test(t, func(t *testing.T) {
				w := newRoom(t, 1, medium)
				defer w.end()
				w.target.linked = &linkedStore{Store: bucket.Client()}
				fast := &disktest.NVMe{Disk: metadataDisk{disktest.NewSparse(512 << 30)}, Speed: disk.speed, FlushTime: disk.flush}
				measureLiveRestore(w, fast, key)
			})
		})
	}
}

func measureLiveRestore(w *world, fast *disktest.NVMe, key string) {
	w.layout.memory = 2 * backupMemory
	m := w.newMachine(0, "node: {name: %s, state: sdb}\npools: [{name: main, device: sda}, {name: fast, device: sdd}]\nvms: [{name: idle, memory: 2M, kernel: talk, autostart: false}]")
	m.hardware.Host.Disks = append(m.hardware.Host.Disks, hostdisk.Disk{Name: "sdd", Driver: "ram", Disk: fast})
	w.machines = append(w.machines, m)
	m.start()
	n := m.up.Load().node
	require.NoError(w.t, n.Pools.List()[1].Create(true))
	fast.SetTimed(true)
	w.addTarget(m, key)

	// restore starts the VM, and returns the time of the restore's task. The client learns of its end only later.
	restore := func(live bool) time.Duration {
		request := v1.TargetRestore{Backup: restoredVM, Live: live}
		require.NoError(w.t, w.askPatiently(m, http.MethodPost, "/v1/backup-targets/offsite/restores", request))
		if !live {
			w.must(m, http.MethodPost, restoredPath+"/start", nil)
		}
		tasks, err := m.api.Tasks().List(w.t.Context())
		require.NoError(w.t, err)
		last := tasks[slices.IndexFunc(tasks, func(t v1.Task) bool { return t.What == "restore VM "+restoredVM })]
		return last.Ended.Sub(last.Started)
	}
	remove := func() {
		w.must(m, http.MethodPost, restoredPath+"/stop", nil)
		w.deleteWithDisks(m, restoredVM)
	}
	awaitWhole := func() {
		for n.Pools.IsHalfFilled("fast/" + restoredVM) {
			time.Sleep(10 * time.Millisecond)
		}
	}

	ordinary := restore(false)
	fromPool := replayBoot(w.t, firstDiskOn(w.t, m, restoredVM))
	remove()

	began := time.Now()
	w.figure("live restore of a disk of 1 TiB: its task, until the VM runs", restore(true), time.Second)
	w.ratio("Debian's boot from the target, against one from the pool", replayBoot(w.t, firstDiskOn(w.t, m, restoredVM)), fromPool, 3)
	awaitWhole()
	w.ratio("a live restore with that boot, against an ordinary restore", time.Since(began), ordinary, 1.3)
	remove()

	began = time.Now()
	restore(true)
	awaitWhole()
	w.ratio("the same with an idle guest", time.Since(began), ordinary, 1.3)
}
