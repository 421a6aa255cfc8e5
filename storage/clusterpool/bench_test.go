package clusterpool_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/iscsi"
	"ringo/storage/iscsi/iscsitest"
)

const benchBytes = 64 << 20

func startTgt(b *testing.B) func(instance int) iscsi.Config {
	dir, err := os.MkdirTemp("", "ringo-tgt") // whose name is short enough for a socket
	require.NoError(b, err)
	b.Cleanup(func() { _ = os.RemoveAll(dir) })
	target, err := iscsitest.StartTgt("../../build", dir, 4*benchBytes)
	if errors.Is(err, iscsitest.ErrNoTgt) {
		b.Skip(err)
	}
	require.NoError(b, err)
	b.Cleanup(target.Close)
	return func(instance int) iscsi.Config {
		return iscsi.Config{
			Dial: new(net.Dialer).DialContext, Initiator: "iqn.2026-01.org.example:bench", Instance: instance,
			Target: target.Name, Portals: []string{target.Portal}, LUN: 1,
		}
	}
}

// volumeOn returns a cluster volume on a LUN.
func volumeOn(b *testing.B, config func(int) iscsi.Config) block.Disk {
	nodes := pooltest.New(pooltest.Config{Open: func(ctx context.Context, _ string, _ *catalog.LUN, instance int) (block.Registry, func() error, error) {
		r, err := iscsi.OpenRegistry(ctx, config(instance))
		if err != nil {
			return nil, nil, err
		}
		return r, r.Close, nil
	}})
	b.Cleanup(nodes.Close)
	n := nodes.Start("a", "")
	require.NoError(b, n.CreatePool(b.Context(), "shared", 1))
	require.NoError(b, n.AddLUN(b.Context(), "shared", clusterpool.NewLUN{Name: "array/1"}))
	require.NoError(b, n.Pool("shared").Create("web", benchBytes))
	d, err := n.Pool("shared").OpenForVM("web", catalog.Holder{Kind: catalog.LocalVM, Name: "web"}, clusterpool.Definition{})
	require.NoError(b, err)
	b.Cleanup(func() { _ = d.Close() })
	return d
}

// load sends random requests from so many users, and returns how long they took.
func load(b *testing.B, d block.Disk, op block.Op, size uint64, depth, each int) time.Duration {
	var users sync.WaitGroup
	began := time.Now()
	for range depth {
		users.Go(func() {
			pieces := [][]byte{make([]byte, size)}
			for range each {
				if err := block.Do(d, &block.Request{Op: op, Offset: rand.Uint64N(benchBytes/size) * size, Length: size, Pieces: pieces}); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	users.Wait()
	return time.Since(began)
}

// BenchmarkBesideRawLUN gives the throughput of allocated space in a cluster volume as a percentage of
// a whole LUN's throughput. Both are on tgt, and take turns so that the machine's load hits both alike.
func BenchmarkBesideRawLUN(b *testing.B) {
	raw, err := iscsi.Open(b.Context(), startTgt(b)(0))
	require.NoError(b, err)
	b.Cleanup(func() { _ = raw.Close() })
	require.NoError(b, raw.Fence(b.Context(), 1))
	disks := [2]block.Disk{raw, volumeOn(b, startTgt(b))}
	for _, d := range disks {
		for at, data := uint64(0), make([]byte, 1<<20); at < benchBytes; at += 1 << 20 {
			require.NoError(b, block.WriteAt(d, data, at))
		}
		require.NoError(b, block.Sync(d))
	}
	for _, op := range []block.Op{block.Read, block.Write} {
		for _, c := range []struct {
			size        uint64
			depth, each int
		}{{4 << 10, 1, 200}, {4 << 10, 32, 20}, {1 << 20, 1, 10}} {
			b.Run(fmt.Sprintf("%v-%dK-depth-%d", op, c.size>>10, c.depth), func(b *testing.B) {
				var took [2]time.Duration
				for round := 0; b.Loop(); round++ {
					for i := range disks {
						turn := (round + i) % 2
						took[turn] += load(b, disks[turn], op, c.size, c.depth, c.each)
					}
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(100*took[0].Seconds()/took[1].Seconds(), "%-of-raw")
			})
		}
	}
}
