package lun

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/disktest"
	"ringo/storage/disktest/fencetest"
	"ringo/storage/nfs/memserver"
	"ringo/storage/share"
)

type options = memserver.Options

const lunPath = "/data/vms/ringo-lun-1"

// nas is a server with LUN 1.
type nas struct {
	*memserver.Server
	t      *testing.T
	config Config
}

func newServer(t *testing.T, o options) nas {
	if o.Exports == nil {
		o.Exports = []memserver.Export{{Path: "/data"}}
	}
	s := memserver.New(o)
	t.Cleanup(s.Close)
	return nas{s, t, Config{Share: share.Config{Address: share.Address{Host: "nas", Path: "/data/vms"}, Dial: s.Dial}, Number: 1}}
}

func newNAS(t *testing.T, o options) nas {
	n := newServer(t, o)
	require.NoError(t, n.create(8<<20))
	return n
}

func (n nas) create(size uint64) error {
	_, err := Create(n.t.Context(), n.config, size)
	return err
}

// open connects, and registers a key unless that is 0.
func (n nas) open(key uint64) *Registry {
	r, err := Open(n.t.Context(), n.config)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { require.NoError(n.t, r.Close()) })
	if key != 0 {
		require.NoError(n.t, r.Register(n.t.Context(), key))
	}
	return r
}

func withNAS(t *testing.T, o options, test func(*testing.T, nas)) {
	synctest.Test(t, func(t *testing.T) { test(t, newNAS(t, o)) })
}

func TestFencingConformance(t *testing.T) {
	fencetest.Registry(t, func(t *testing.T, _ time.Duration) fencetest.Array[block.Registry] {
		n := newNAS(t, options{})
		return fencetest.Array[block.Registry]{Backend: n.Server, Open: func(int) block.Registry { return n.open(0) }}
	})
}

func TestAsADisk(t *testing.T) {
	for name, o := range map[string]options{"like Linux": {}, "awkward": {No42: true, Short: true, Fragment: 333, Transfer: 8192, TargetSlots: 3, Delay: 2}} {
		t.Run(name, func(t *testing.T) { disktest.Stress(t, newNAS(t, o).open(1), 20) })
	}
}

func TestProbe(t *testing.T) {
	for name, c := range map[string]struct {
		options
		want error
	}{
		"Linux":                 {options{WriteTime: time.Millisecond}, nil},
		"does not wait":         {options{WriteTime: time.Millisecond, ReplacesBusy: true}, block.ErrLateWrite},
		"ends at the claim":     {options{WriteTime: time.Millisecond, ReplacesBusy: true, EndsAtClaim: true}, block.ErrLateWrite},
		"ends early, and waits": {options{WriteTime: time.Millisecond, EndsAtClaim: true}, nil},
		"keeps the old session": {options{KeepsReplaced: true}, fenceprobe.ErrNotEnforced},
	} {
		t.Run(name, func(t *testing.T) {
			withNAS(t, c.options, func(t *testing.T, n nas) {
				a := n.open(0)
				require.ErrorIs(t, fenceprobe.Run(t.Context(), a, n.open(0), 1, 2, 4096), c.want)
				got := make([]byte, sector)
				require.NoError(t, block.ReadAt(a, got, 4096))
				require.Equal(t, make([]byte, sector), got, "the sector is restored")
			})
		})
	}
}

// A node that is cut off from its cluster may write without a pause, and the server replaces no busy client.
func TestEvictionOfABusyNode(t *testing.T) {
	withNAS(t, options{WriteTime: 7 * time.Millisecond}, func(t *testing.T, n nas) {
		victim, r := n.open(1), n.open(2)
		for i := range 8 {
			go func() {
				for time.Sleep(time.Duration(i) * time.Millisecond); block.WriteAt(victim, make([]byte, sector), 0) == nil; {
				}
			}()
		}
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		require.NoError(t, r.Evict(t.Context(), 1))
		require.Less(t, time.Since(began), 2*pollInterval)
	})
}

// Adoption knows only the listed keys, and the last cluster may have died within a fence.
func TestEvictEndsRetiredKeys(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		old := n.open(1)
		n.StallWrite()
		go func() { _ = block.WriteAt(old, make([]byte, sector), 0) }()
		synctest.Wait()
		old.Disconnect()
		time.Sleep(time.Second)
		require.NoError(t, old.Register(t.Context(), 2))
		lands := time.Now().Add(2 * time.Second)
		time.AfterFunc(time.Until(lands), n.FinishWrite)
		require.NoError(t, n.open(3).Evict(t.Context(), 99))
		require.False(t, time.Now().Before(lands))
		require.NotContains(t, n.Names(lunPath), retired.of(1))
	})
}

func TestRestart(t *testing.T) {
	withNAS(t, options{Grace: 90 * time.Second}, func(t *testing.T, n nas) {
		r, data := n.open(1), bytes.Repeat([]byte{7}, 2<<20)
		require.NoError(t, writeStable(r, data, 0))
		n.Set(func(o *options) { o.Withdrawn = true }) // as exportfs -au does
		require.ErrorIs(t, block.WriteAt(r, data, 0), block.ErrNotSent)
		n.Stop()
		n.Set(func(o *options) { o.Withdrawn = false })
		n.Start()
		time.Sleep(80 * time.Second)
		require.Zero(t, r.State())
		require.Contains(t, r.Paths()[0].Why, "grace period")
		time.Sleep(15 * time.Second)
		require.Equal(t, block.RegistryState{Up: 1}, r.State())
		got := make([]byte, len(data))
		require.NoError(t, block.ReadAt(r, got, 0))
		require.True(t, bytes.Equal(data, got))
	})
}

func TestSilentServer(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		r, began := n.open(1), time.Now()
		n.Set(func(o *options) { o.Hang = true })
		require.ErrorIs(t, block.WriteAt(r, make([]byte, sector), 0), block.ErrUnanswered)
		require.Less(t, time.Since(began), defaultSilence+time.Second)
	})
}

// tcpConn tells, as the node's TCP does, for how long written data has gone without an acknowledgement.
type tcpConn struct {
	net.Conn
	dead    *atomic.Bool
	unacked atomic.Pointer[time.Time]
}

func (c *tcpConn) Write(p []byte) (int, error) {
	if c.dead.Load() {
		c.unacked.CompareAndSwap(nil, new(time.Now()))
	}
	return c.Conn.Write(p)
}

func (c *tcpConn) Stalled() time.Duration {
	if since := c.unacked.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

func TestSlowServerIsToldFromADeadOne(t *testing.T) {
	for dies, want := range map[bool]time.Duration{false: answerLimit, true: 12 * time.Second} {
		withNAS(t, options{}, func(t *testing.T, n nas) {
			var dead atomic.Bool
			n.config.Share.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				c, err := n.Dial(ctx, network, address)
				return &tcpConn{Conn: c, dead: &dead}, err
			}
			r, began := n.open(1), time.Now()
			n.Set(func(o *options) { o.Hang = true })
			time.AfterFunc(10*time.Second, func() { dead.Store(dies) })
			require.ErrorIs(t, block.WriteAt(r, make([]byte, sector), 0), block.ErrUnanswered)
			require.InDelta(t, want, time.Since(began), float64(time.Second))
		})
	}
}

func TestServerThatStaysBusy(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		r := n.open(1)
		n.Set(func(o *options) { o.Delay = 1 << 30 })
		require.ErrorIs(t, block.WriteAt(r, make([]byte, sector), 0), block.ErrNotSent)
	})
}

func TestWriteThatIsNotStable(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		r := n.open(1)
		synctest.Wait()
		n.Set(func(o *options) {
			o.Tamper = func(reply []byte) []byte { return append(reply[:len(reply)-12], make([]byte, 12)...) }
		})
		require.ErrorIs(t, writeStable(r, make([]byte, sector), 0), block.ErrUnanswered)
	})
}

func TestFullShare(t *testing.T) {
	withNAS(t, options{Capacity: 1 << 20}, func(t *testing.T, n nas) {
		r := n.open(1)
		require.NoError(t, block.WriteAt(r, make([]byte, 1<<20), 0))
		require.ErrorIs(t, block.WriteAt(r, make([]byte, sector), 2<<20), block.ErrNoSpace)
		require.NoError(t, r.Register(t.Context(), 2), "a node can change its route")
		require.NoError(t, block.Do(r, &block.Request{Op: block.Discard, Length: 512 << 10}))
		require.NoError(t, block.WriteAt(r, make([]byte, 4096), 2<<20))
		time.Sleep(2 * pollInterval)
		require.Equal(t, Space{Total: 1 << 20, Free: 508 << 10}, r.Space())
	})
}

// A full ZFS dataset takes no new name. The volumes of a dead node must still become free, if only to be deleted.
func TestEvictionOnAFullShare(t *testing.T) {
	withNAS(t, options{Capacity: 1 << 20, CopyOnWrite: true}, func(t *testing.T, n nas) {
		victim, r := n.open(1), n.open(2)
		require.NoError(t, block.WriteAt(victim, make([]byte, 1<<20), 0))
		require.NoError(t, r.Evict(t.Context(), 1))
		require.ErrorIs(t, victim.WriteUnchecked(t.Context(), make([]byte, sector), 0), block.ErrFenced)
		f, err := r.Fences(t.Context())
		require.NoError(t, err)
		require.Equal(t, block.Fences{Keys: []uint64{2}}, f)
	})
}

func TestCreateAndGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ctx := newServer(t, options{Capacity: 100 << 40, MaxFile: 16 << 40}), t.Context()
		_, err := Open(ctx, n.config)
		require.ErrorIs(t, err, fs.ErrNotExist)
		require.NoError(t, n.create(0))
		r := n.open(1)
		require.EqualValues(t, 100<<40/8, r.Info().Size)
		require.NoError(t, n.create(0))
		require.ErrorContains(t, n.create(1<<40), "cannot shrink")
		require.NoError(t, n.create(15<<40))
		time.Sleep(2 * pollInterval)
		require.EqualValues(t, 15<<40, r.Info().Size)
		all, err := List(ctx, n.config)
		require.NoError(t, err)
		require.Equal(t, []block.Unit{{Number: 1, Info: r.Info(), Path: block.Path{Portal: "nas:2049", State: "active"}}}, all)

		require.NoError(t, n.open(0).Release(ctx))
		require.Len(t, n.Names(lunPath), 2)
		require.Error(t, block.WriteAt(r, make([]byte, sector), 0))

		n.Put(lunPath+"/data", make([]byte, 8<<20)) // restored from a backup
		time.Sleep(10 * time.Second)
		require.Contains(t, r.Paths()[0].Why, "replaced by others")
	})
}

func TestUnfitServers(t *testing.T) {
	for want, o := range map[string]options{
		"turn on NFS 4.1": {No41: true},
		"no_root_squash":  {Exports: []memserver.Export{{Path: "/data", Squash: true}}},
		"read-only":       {Exports: []memserver.Export{{Path: "/data", ReadOnly: true}}},
	} {
		synctest.Test(t, func(t *testing.T) { require.ErrorContains(t, newServer(t, o).create(0), want) })
	}
}

// FuzzReplies damages the replies from one on. Each request must end, and a read stays within its buffer.
func FuzzReplies(f *testing.F) {
	for n := range uint8(40) {
		f.Add(n, uint8(n%3), disktest.Word(uint64(n%16)*8+16, 0xffffffff7fffffff>>(n%5*15)))
	}
	f.Fuzz(func(t *testing.T, from, cut uint8, patch []byte) {
		withNAS(t, options{}, func(t *testing.T, n nas) {
			r, replies := n.open(1), 0
			n.Set(func(o *options) {
				o.Tamper = func(reply []byte) []byte {
					replies++
					if replies <= int(from%16) {
						return reply
					}
					return disktest.Patch(reply, patch)[:len(reply)-min(len(reply), 4*int(cut))]
				}
			})
			defer time.AfterFunc(5*time.Second, r.Disconnect).Stop()
			buffer := bytes.Repeat([]byte{1}, 3*sector)
			_ = errors.Join(block.WriteAt(r, buffer, 0), block.Sync(r), block.ReadAt(r, buffer[sector:2*sector], 8192))
			require.Equal(t, 2*sector, bytes.Count(buffer[:sector], []byte{1})+bytes.Count(buffer[2*sector:], []byte{1}))
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			_ = errors.Join(r.Evict(ctx, 2), r.Register(ctx, 3))
		})
	})
}
