package clusterpool_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/nfs/lun"
	"ringo/storage/nfs/memserver"
	"ringo/storage/share"
)

const nasAddress = "nas:2049"

// nasBed is a bed whose one LUN is on an NFS server, which the real client reaches.
type nasBed struct {
	*bed
	nas *memserver.Server
}

func (b *nasBed) config(node string) lun.Config {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return b.Network.Dial(ctx, node, address)
	}
	return lun.Config{Share: share.Config{Address: share.Address{Host: "nas", Path: "/vms"}, Dial: dial}, Number: 1}
}

func (b *nasBed) connect(ctx context.Context, node string, _ *catalog.LUN, _ int) (block.Registry, func() error, error) {
	r, err := lun.Open(ctx, b.config(node))
	if err != nil {
		return nil, nil, err
	}
	return r, r.Close, nil
}

func withNAS(t *testing.T, o memserver.Options, f func(*nasBed)) {
	synctest.Test(t, func(t *testing.T) {
		o.Exports, o.WriteTime = []memserver.Export{{Path: "/vms"}}, time.Millisecond
		b := &nasBed{nas: memserver.New(o)}
		t.Cleanup(b.nas.Close)
		b.bed = newBed(t, pooltest.Config{Open: b.connect}, "a", "b", "c")
		b.nas.Serve(b.Network.Listen(nasAddress))
		_, err := lun.Create(t.Context(), b.config("a"), lunSize)
		require.NoError(t, err)
		f(b)
	})
}

func TestNASThatCannotFenceIsRefused(t *testing.T) {
	withNAS(t, memserver.Options{ReplacesBusy: true}, func(b *nasBed) {
		require.NoError(b, b.nodes["a"].CreatePool(b.Context(), "p", 1))
		require.ErrorIs(b, b.nodes["a"].AddLUN(b.Context(), "p", clusterpool.NewLUN{Name: x}), block.ErrLateWrite)
		require.Empty(b, b.state().LUNsOf("p"))
	})
}

func TestFailoverOnNASWaitsForTheLastWrite(t *testing.T) {
	withNAS(t, memserver.Options{}, func(b *nasBed) {
		b.makePool(1, x)
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.nas.StallWrite()
		startWrite(d, 0, 2)
		synctest.Wait()
		b.isolate("a", true)
		lands := time.Now().Add(15 * time.Second)
		time.AfterFunc(time.Until(lands), b.nas.FinishWrite)
		b.move("b", false)
		_, err := b.pool("b").OpenForVM("v", haVM("v"), clusterpool.Definition{})
		require.ErrorIs(b, err, clusterpool.ErrUnavailable)
		time.Sleep(time.Until(lands))
		next := b.open("b", "v")
		b.put(next, 0, 3)
		late := startWrite(d, 0, 4)
		time.Sleep(time.Minute)
		b.expect(next, 0, 3)
		b.isolate("a", false)
		require.Error(b, <-late)
		time.Sleep(time.Minute)
		// Nodes that register at the same moment may each become a holder. That is harmless, since only keys fence.
		names := b.nas.Names("/vms/ringo-lun-1")
		others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.HasPrefix(name, "holder-") })
		require.Len(b, others, 2+2*3, "three keys with their servers")
		require.Greater(b, len(names), len(others), "there is a holder")
	})
}

func TestRestartOfTheNASIsADelay(t *testing.T) {
	withNAS(t, memserver.Options{Grace: 90 * time.Second}, func(b *nasBed) {
		b.makePool(1, x)
		d := b.create("a", "v")
		b.put(d, 0, 1)
		written := startWrite(d, blockSize, 2)
		b.nas.Stop()
		time.Sleep(5 * time.Minute)
		b.nas.Start()
		b.within(95*time.Second, "from the start of the NAS", func() { require.NoError(b, <-written) })
		b.expect(d, 0, 1)
		b.expect(d, blockSize, 2)
	})
}

// The share fills at any write, also one of metadata. Writes fail as in a full pool, and succeed when there is room.
func TestFullShare(t *testing.T) {
	for seed := range uint64(16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withNAS(t, memserver.Options{CopyOnWrite: seed%2 == 1}, func(b *nasBed) {
				b.makePool(1, x)
				d, random, content := b.create("a", "v"), rand.New(rand.NewPCG(seed, 0)), map[uint64]byte{}
				for round := byte(1); round < 5; round++ {
					room := b.nas.Used() + random.Uint64N(40)*4096
					b.nas.Set(func(o *memserver.Options) { o.Capacity = room })
					var at uint64
					var err error
					for err == nil {
						at = random.Uint64N(d.Info().Size/blockSize) * blockSize
						if err = errors.Join(write(d, at, round), block.Sync(d)); err == nil {
							content[at] = round
						}
					}
					require.ErrorIs(b, err, block.ErrNoSpace)
					time.Sleep(time.Duration(random.IntN(100)) * time.Second)
					for other, fill := range content {
						if other != at {
							b.expect(d, other, fill)
						}
					}
					b.nas.Set(func(o *memserver.Options) { o.Capacity = 0 })
					b.put(d, at, round)
					content[at] = round
				}
				require.NoError(b, d.Close())
				d = b.open("b", "v")
				for at, fill := range content {
					b.expect(d, at, fill)
				}
				require.NoError(b, d.Close())
				require.Empty(b, b.check("c").Problems)
			})
		})
	}
}

func TestDeletedVolumeFreesTheShare(t *testing.T) {
	for _, full := range []bool{false, true} {
		testDeletionFreesTheShare(t, full)
	}
}

func testDeletionFreesTheShare(t *testing.T, full bool) {
	withNAS(t, memserver.Options{CopyOnWrite: true}, func(b *nasBed) {
		b.makePool(1, x)
		d := b.create("a", "v")
		require.NoError(b, block.WriteAt(d, make([]byte, d.Info().Size), 0))
		require.NoError(b, d.Close())
		written := b.nas.Used()
		if full {
			b.nas.Set(func(o *memserver.Options) { o.Capacity = written })
		}
		require.NoError(b, b.pool("a").Delete("v"))
		time.Sleep(time.Minute)
		require.Less(b, b.nas.Used(), written/4)
	})
}
