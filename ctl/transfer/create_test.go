package transfer_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/ctl/transfer"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

const page = 4096

// thin is a disk of any size that counts what is read. It needs no memory for zeroes, and 8 bytes for a page
// that repeats them.
type thin struct {
	size uint64
	read atomic.Uint64

	mu    sync.Mutex
	pages map[uint64][]byte
}

func (d *thin) Info() block.Info {
	return block.Info{Size: d.size, Sector: page, Physical: page, Queues: 1, Zeroes: true}
}
func (d *thin) Close() error { return nil }

func (d *thin) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		d.do(r)
		r.Finish(nil, false)
	}
}

func (d *thin) Abort(func(*block.Request) bool)           {}
func (d *thin) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }
func (d *thin) OnResize(func())                           {}

func (d *thin) do(r *block.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.Op == block.Flush {
		return
	}
	var data []byte
	if len(r.Pieces) == 1 {
		data = r.Pieces[0]
	} else {
		data = bytes.Join(r.Pieces, nil)
	}
	for at := uint64(0); at < r.Length; at += page {
		switch p := data[min(at, uint64(len(data))):min(at+page, uint64(len(data)))]; {
		case r.Op == block.Read && d.pages[r.Offset+at] == nil:
			clear(p)
		case r.Op == block.Read:
			for n := copy(p, d.pages[r.Offset+at]); n < page; n *= 2 {
				copy(p[n:], p[:n])
			}
		case r.Op == block.Write && !bytes.Equal(p[8:], p[:page-8]):
			d.pages[r.Offset+at] = bytes.Clone(p)
		case r.Op == block.Write && binary.LittleEndian.Uint64(p) != 0:
			d.pages[r.Offset+at] = bytes.Clone(p[:8])
		default:
			delete(d.pages, r.Offset+at)
		}
	}
	if r.Op == block.Read {
		d.read.Add(r.Length)
		for _, p := range r.Pieces {
			data = data[copy(p, data):]
		}
	}
}

// bed is a node whose VM demo runs on the volume main/data, and a folder.
type bed struct {
	*testing.T
	site   *servertest.Site
	client *client.Client
	disk   *thin
	dir    string
	folder *backup.Folder
	job    backup.Engine
	notes  string
}

func newBed(t *testing.T, size uint64) *bed {
	b := &bed{T: t, disk: &thin{size: size + size/4 + 64<<20, pages: map[uint64][]byte{}}}
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) { h.Disks[0].Disk = b.disk }
	b.site = i.Add("a")
	b.client = b.site.As("ann")
	require.NoError(t, b.client.Volumes().Create(t.Context(), "main/data", size))
	b.act(v1.ActionStart)
	b.job = backup.Engine{VM: "demo", Origin: "a"}
	b.job.Note = func(format string, args ...any) { b.notes += fmt.Sprintf(format+"\n", args...) }
	b.newFolder()
	return b
}

func (b *bed) newFolder() {
	var err error
	b.dir = b.TempDir()
	b.folder, err = backup.Open(b.Context(), b.dir, backup.Add, nil)
	require.NoError(b, err)
	b.Cleanup(b.folder.Close)
	b.job.To = b.folder
}

func (b *bed) act(action string) { require.NoError(b, b.site.Control.Act("demo", action)) }

// guest is the disk of the running VM.
func (b *bed) guest() block.Disk { return b.site.FindVM("demo").Backends().Disk(0) }

func (b *bed) write(at, n, value uint64) {
	require.NoError(b, block.WriteAt(b.guest(), bytes.Repeat(binary.LittleEndian.AppendUint64(nil, value), int(n/8)), at))
}

func (b *bed) run() *backup.Disk {
	b.Helper()
	b.notes = ""
	made, err := transfer.Run(b.Context(), b.client, b.job)
	require.NoError(b, err)
	return &made.VM.Disks[0]
}

// requireSame compares a range of a backup with the guest's disk.
func (b *bed) requireSame(d *backup.Disk, at, n uint64) {
	b.Helper()
	want, got := make([]byte, n), make([]byte, n)
	require.NoError(b, block.ReadAt(b.guest(), want, at))
	_, err := io.ReadFull(io.NewSectionReader(b.folder.Reader(d), int64(at), int64(n)), got)
	require.NoError(b, err)
	require.True(b, bytes.Equal(want, got), "%d bytes at %d", n, at)
}

// check makes a backup, which must be of a kind and have all of the guest's disk.
func (b *bed) check(incremental bool) *backup.Disk {
	b.Helper()
	d := b.run()
	require.Equal(b, incremental, d.Incremental, b.notes)
	require.Equal(b, b.guest().Info().Size, d.Size)
	b.requireSame(d, 0, d.Size)
	return d
}

func (b *bed) snapshots() (names []string) {
	all, err := b.client.Snapshots().List(b.Context(), "demo")
	require.NoError(b, err)
	for _, s := range all {
		names = append(names, s.Name)
	}
	return names
}

// onePercent allocates all extents of a volume, and changes a hundredth of it in pieces at random places.
func onePercent(t *testing.T, size, extent, piece uint64) {
	b := newBed(t, size)
	for at := uint64(0); at < size; at += extent {
		b.write(at, page, 0)
	}
	b.write(0, 2*piece, 1)
	b.disk.read.Store(0)
	b.run()
	require.GreaterOrEqual(t, b.disk.read.Load(), size, "the first backup reads all")
	places := rand.New(rand.NewPCG(1, 2)).Perm(int(size / piece))[:size/piece/100]
	for _, n := range places {
		b.write(uint64(n)*piece, piece, uint64(n)+2)
	}
	b.disk.read.Store(0)
	d := b.run()
	read := b.disk.read.Load()
	t.Logf("read %.3f %%, received %.3f %%", 100*float64(read)/float64(size), 100*float64(d.Received)/float64(size))
	require.Less(t, read, size/50)
	require.Equal(t, uint64(len(places))*piece, d.Received)
	for _, n := range append(places[:min(len(places), 50)], 0) {
		b.requireSame(d, uint64(n)*piece, piece)
	}
}

func TestOnePercentChanged(t *testing.T) { onePercent(t, 200<<20, 64<<10, 64<<10) }

func TestOnePercentOf100GiB(t *testing.T) {
	tier.Long(t)
	onePercent(t, 100<<30, 256<<10, 1<<20)
}

func TestBaseIsNeverTrustedBlindly(t *testing.T) {
	b, ctx := newBed(t, 3<<20), t.Context()
	b.write(0, 2<<20, 1)
	b.check(false)
	require.Zero(t, b.check(true).Received)
	require.Len(t, b.snapshots(), 1)

	require.NoError(t, b.site.Control.Snapshots.Take(ctx, "demo", v1.NewSnapshot{Name: "mine", DisksOnly: true}, nil))
	b.write(1<<20, page, 2)
	b.write(5<<19, page, 3)
	require.EqualValues(t, 2*page, b.check(true).Received)
	require.ErrorContains(t, b.site.Control.Snapshots.Revert(ctx, "demo", b.snapshots()[1], nil), "restore that backup instead")
	require.NoError(t, b.site.Control.Snapshots.Revert(ctx, "demo", "mine", nil))
	b.act(v1.ActionStart)
	b.check(true)

	for _, size := range []uint64{1<<20 + page, 4 << 20} {
		require.NoError(t, b.client.Volumes().Resize(ctx, "main/data", client.Any, size))
		b.check(true)
	}

	b.act(v1.ActionStop)
	b.site.MoveToTrash("main/data")
	require.NoError(t, b.client.Volumes().Create(ctx, "main/data", 4<<20))
	b.act(v1.ActionStart)
	b.write(page, page, 4)
	b.check(true)

	base := b.snapshots()[1]
	require.NoError(t, b.client.Volumes().Delete(ctx, "main/data@"+base, client.Any))
	b.check(false)
	base = b.snapshots()[1]
	require.NoError(t, b.client.Snapshots().Delete(ctx, "demo", base))
	b.write(0, page, 5)
	_, err := b.client.Snapshots().Take(ctx, "demo", v1.NewSnapshot{Name: base})
	require.ErrorContains(t, err, "cannot name a snapshot")
	b.check(false)
	require.Contains(t, b.notes, "is read in full: there is no such snapshot")

	first := b.folder
	b.newFolder()
	b.write(0, page, 6)
	b.check(false)
	b.folder, b.job.To, b.job.NoBase = first, first, true
	b.check(true)
	require.Len(t, b.snapshots(), 2, "mine, and that of the other folder")

	b.act(v1.ActionStop)
	require.NoError(t, b.client.VMs().Delete(ctx, "demo", client.Any))
	all, err := b.client.Volumes().List(ctx)
	require.NoError(t, err)
	require.NotContains(t, fmt.Sprint(all), v1.BackupSnapshot)
}

func TestDamageIsNotInherited(t *testing.T) {
	b := newBed(t, 2<<20)
	b.write(0, 1<<20, 1)
	b.check(false)
	for i, spoil := range []func(string) error{os.Remove, func(name string) error { return os.WriteFile(name, []byte("noise"), 0o600) }} {
		chunks, _ := filepath.Glob(filepath.Join(b.dir, "chunks/*/*"))
		for _, name := range chunks {
			require.NoError(t, spoil(name))
		}
		b.write(0, page, uint64(i+2))
		b.check(false)
		require.Contains(t, b.notes, "all is read again")
	}
}

func TestInterruptedBackupGoesOn(t *testing.T) {
	const size = 8 << 20
	b := newBed(t, size)
	interrupt := func(value uint64) {
		b.write(0, size, value)
		require.ErrorContains(t, b.runUntil(6<<20), "the same command goes on")
		b.write(0, page, 9)
	}
	for value := range uint64(2) { // a full one, then an incremental one
		interrupt(value + 1)
		b.disk.read.Store(0)
		d := b.run()
		require.Less(t, b.disk.read.Load(), uint64(3<<20))
		require.Contains(t, b.notes, "was completed as demo/")
		b.requireSame(d, 0, size)
		require.Len(t, b.snapshots(), 1)
	}
	interrupt(3)
	require.NoError(t, b.client.Snapshots().Delete(t.Context(), "demo", b.snapshots()[1]))
	b.check(true)
	require.True(t, strings.Contains(b.notes, "its snapshot is gone"), b.notes)
}
