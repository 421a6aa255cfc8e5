package writebench

import (
	"bytes"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/disktest"
)

const transferSize = 512 << 20

// thinData is data of which a sparse disk has to store little, although none of its extents is blank.
type thinData struct{ bytes.Reader }

var thinPattern = append([]byte{1}, make([]byte, 64<<10-1)...)

func (r *thinData) Read(p []byte) (int, error) {
	if r.Len() == 0 {
		r.Reset(thinPattern)
	}
	return r.Reader.Read(p)
}

func upload(s *site, m *clusterpool.Manager) {
	require.NoError(s, m.Pool("p").Import("v", transferSize, io.LimitReader(new(thinData), transferSize)))
}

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

func TestImportIntoAMirror(t *testing.T) {
	onEachKind(t, func(s *site) {
		m := s.localPool(2, 2)
		s.startTiming()
		began := time.Now()
		upload(s, m)
		s.expectSequentialRate(transferSize, began)
	})
}

func TestResync(t *testing.T) {
	onEachKind(t, func(s *site) {
		m := s.localPool(2, 1)
		upload(s, m)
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
