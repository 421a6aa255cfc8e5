package clusterpool_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

// inLifeBed is inBed with resyncs that take some seconds. The pool has the first LUNs; the spares are not added yet.
func inLifeBed(t *testing.T, copies int, first, spares []string, f func(*bed)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{}
		b := newBed(t, pooltest.Config{Open: luns.Open, ResyncRate: 256 << 10}, "a", "b", "c")
		b.luns = luns
		for _, name := range slices.Concat(first, spares) {
			luns[name] = pooltest.NewLUN(pooltest.Standard, name, lunSize)
			if strings.Contains(name, ":") {
				luns[name] = pooltest.NewLUN(pooltest.Disk, "", lunSize)
			}
			b.setRules(name)
		}
		b.makePool(copies, first...)
		f(b)
	})
}

func (b *bed) addSpare(names ...string) {
	for _, name := range names {
		n, node := newLUN(name, "a")
		require.NoError(b, b.nodes[node].AddLUN(b.Context(), "p", n))
	}
	time.Sleep(5 * time.Second)
}

// placesOf lists the LUNs of a volume's legs, with the state of those that are not current.
func (b *bed) placesOf(volume string) string {
	var all []string
	s := b.state()
	for _, g := range s.Find("p", volume).Legs {
		for _, id := range g.LUNs() {
			if g.State != catalog.Removed {
				all = append(all, strings.TrimSuffix(fmt.Sprint(s.LUNs[id], " ", g.State), " current"))
			}
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func (b *bed) awaitPlaces(volume, want string) {
	b.Helper()
	for end := time.Now().Add(4 * time.Minute); b.placesOf(volume) != want && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
	require.Equal(b, want, b.placesOf(volume), "the copies of %s", volume)
}

// keepCopies fails the test if a volume ever has current copies in fewer domains than it should.
func (b *bed) keepCopies() {
	b.Cluster.Log.Observe(func(s *catalog.State, _ *catalog.Change) {
		for _, v := range s.Volumes {
			domains := map[string]bool{}
			for _, g := range v.Legs {
				if g.State == catalog.Current {
					domains[g.Domain] = true
				}
			}
			if problems := s.Check("p"); len(domains) < v.Copies || len(problems) > 0 {
				b.Errorf("%s has %d copies; %v", v.Name, len(domains), problems)
			}
		}
	})
}

// createFilled makes a volume whose first blocks of each MiB hold its number.
func (b *bed) createFilled(node, name string) *clusterpool.Disk {
	d := b.create(node, name)
	for i := range uint64(4) {
		require.NoError(b, block.Do(d, &block.Request{Op: block.Write, FUA: true, Offset: i << 20, Length: 1 << 20, Pieces: slices.Repeat([][]byte{filled(byte(i + 1))}, 256)}))
	}
	return d
}

func (b *bed) expectFilled(d block.Disk) {
	b.Helper()
	for i := range uint64(4) {
		b.expect(d, i<<20+blockSize, byte(i+1))
	}
}

// countRequests gives a LUN a latency, and counts its reads and writes from now on.
func (b *bed) countRequests(lun string, latency time.Duration) *atomic.Int64 {
	var n atomic.Int64
	b.setRules(lun, func(*pooltest.Command) (pooltest.Timing, bool) {
		n.Add(1)
		return pooltest.Timing{Run: latency}, true
	})
	return &n
}
