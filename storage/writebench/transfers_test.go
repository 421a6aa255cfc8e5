package writebench

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/checkpoint"
	"ringo/storage/clusterpool"
	"ringo/storage/disktest"
	"ringo/storage/pool"
	"ringo/storage/relocate"
	"ringo/storage/sparse"
	"ringo/testkit/tier"
)

const transferSize = 1 << 30

// volumeSizes give a volume the smallest extents, and the largest.
var volumeSizes = []uint64{transferSize, 1 << 40}

// thinData is data of which a sparse disk has to store little, although none of its extents is blank.
type thinData struct{ bytes.Reader }

var thinPattern = append([]byte{1}, make([]byte, 64<<10-1)...)

func (r *thinData) Read(p []byte) (int, error) {
	if r.Len() == 0 {
		r.Reset(thinPattern)
	}
	return r.Reader.Read(p)
}

func newContent() io.Reader { return io.LimitReader(new(thinData), transferSize) }

// expectSequentialRate requires that a transfer since began has reached leastShare of the disks' sequential rate.
func (s *site) expectSequentialRate(bytes uint64, began time.Time) {
	rate := float64(bytes) / time.Since(began).Seconds()
	share := rate / disktest.DesktopSSD.WriteRate
	s.Logf("%.0f MB/s, %.2f of the disks' rate", rate/1e6, share)
	require.GreaterOrEqual(s, share, leastShare)
}

func onEachKind(t *testing.T, test func(*site)) {
	for _, flushTime := range flushTimes() {
		t.Run(fmt.Sprint("flush ", flushTime), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { time.Sleep(time.Hour) }) // timeouts run out
				test(&site{T: t, flushTime: flushTime})
			})
		})
	}
}

// intoAMirror measures a transfer into a mirrored pool, for each size of volume. prepare returns the transfer.
func intoAMirror(t *testing.T, prepare func(s *site, p *clusterpool.Pool, size uint64) (transfer func() error)) {
	for _, size := range tier.Pick(volumeSizes[1:], volumeSizes, volumeSizes) {
		t.Run(fmt.Sprint(size>>30, " GiB"), func(t *testing.T) {
			onEachKind(t, func(s *site) {
				transfer := prepare(s, s.localPool(2, 2).Pool("p"), size)
				s.startTiming()
				began := time.Now()
				require.NoError(s, transfer())
				s.expectSequentialRate(transferSize, began)
			})
		})
	}
}

func TestUpload(t *testing.T) {
	intoAMirror(t, func(_ *site, p *clusterpool.Pool, size uint64) func() error {
		return func() error { return p.Import("v", size, pool.Foreign{Reader: newContent()}) }
	})
}

// A restore imports a sparse stream, whose records come from another goroutine.
func TestRestore(t *testing.T) {
	tier.Long(t)
	intoAMirror(t, func(_ *site, p *clusterpool.Pool, size uint64) func() error {
		return func() error {
			stream, records := io.Pipe()
			defer stream.Close()
			go func() {
				var err error
				for at := 0; at < transferSize && err == nil; at += len(thinPattern) {
					err = sparse.WriteRecord(records, 0, thinPattern)
				}
				records.CloseWithError(cmp.Or(err, sparse.WriteRecord(records, size-transferSize, nil)))
			}()
			return p.Import("v", size, pool.Foreign{Reader: sparse.NewDecoder(stream, size)})
		}
	})
}

func TestDiskMove(t *testing.T) {
	intoAMirror(t, func(s *site, p *clusterpool.Pool, size uint64) func() error {
		source := s.newDisk()
		require.NoError(s, pool.Create(source, mib))
		plain, err := pool.Open(source)
		require.NoError(s, err)
		s.Cleanup(func() { require.NoError(s, plain.Close()) })
		require.NoError(s, plain.Import("v", size, newContent()))
		from, err := plain.Volume("v")
		require.NoError(s, err)
		return func() error {
			require.NoError(s, p.Create("v", size))
			to, err := p.Volume("v")
			require.NoError(s, err)
			disk := block.NewHandle(from, false, from.Close)
			move, err := relocate.Start(disk, block.NewHandle(to, false, to.Close))
			require.NoError(s, err)
			return errors.Join(move.Copy(s.Context(), func(_, _ uint64) {}), move.Switch(), disk.Close())
		}
	})
}

// Every eighth page of the guest's memory is zeroes, and is left out. The rate counts all its memory.
func TestSnapshotWithMemory(t *testing.T) {
	onEachKind(t, func(s *site) {
		const stride = 8 * page
		p, about := s.localPool(2, 2).Pool("p"), checkpoint.About{VM: "v", Memory: transferSize}
		s.startTiming()
		began := time.Now()
		require.NoError(s, p.Keep("v", about.Size(), func(d block.Disk) error {
			f := checkpoint.New(d, about)
			for at := memory.GPA(0); at < transferSize; at += stride {
				if err := f.Memory(at, thinPattern[:stride-page]); err != nil {
					return err
				}
			}
			return f.Finish([]byte("state"))
		}))
		s.expectSequentialRate(transferSize, began)
	})
}

func TestResync(t *testing.T) {
	onEachKind(t, func(s *site) {
		m := s.localPool(2, 1)
		require.NoError(s, m.Pool("p").Import("v", transferSize, newContent()))
		s.startTiming()
		s.timelines[1].Count()
		require.NoError(s, m.Pool("p").SetCopies("v", 2))
		await := func(state catalog.LegState, n int) {
			for end := time.Now().Add(time.Minute); m.State().Find("p", "v").Count(state) != n; time.Sleep(time.Millisecond) {
				require.True(s, time.Now().Before(end))
			}
		}
		await(catalog.Empty, 1)
		began := time.Now()
		await(catalog.Current, 2)
		s.expectSequentialRate(s.timelines[1].Count().Bytes, began)
	})
}
