package hv_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/memory"
)

const (
	page = int(memory.Page4K)
	// dataStart is above the guest's code.
	dataStart = 2 << 20
)

// receiver is a node that takes one VM.
type receiver struct {
	migrate.Host
	vm       hv.IdleVM
	prepared func()
}

func (receiver) Name() string                      { return "there" }
func (receiver) Stateless() bool                   { return false }
func (receiver) Obstacles(*migrate.Hello) []string { return nil }
func (receiver) Ended(*migrate.Hello, bool)        {}

func (r receiver) Prepare(*migrate.Hello, migrate.NextPart) (migrate.Incoming, error) {
	a, err := r.vm.ReceiveMigration()
	if r.prepared != nil {
		r.prepared()
	}
	return unconnected{MigrationDestination: a}, err
}

// unconnected is an incoming VM without a switch.
type unconnected struct {
	*hv.MigrationDestination
	migrate.NoNetwork
}

// rounds calls before ahead of each round, while the VM runs and once it is frozen.
type rounds struct {
	*hv.MigrationSource
	migrate.NoNetwork
	frozen bool
	before func(frozen bool)
}

func (r *rounds) Freeze(ctx context.Context) error {
	r.frozen = true
	return r.MigrationSource.Freeze(ctx)
}

func (r *rounds) CopyContext(ctx context.Context, to hv.Content) (uint64, error) {
	r.before(r.frozen)
	return r.MigrationSource.CopyContext(ctx, to)
}

// timed is a connection that fails when it is idle, as a node's does.
type timed struct {
	net.Conn
	idle    time.Duration
	written *atomic.Int64
	rewrite func([]byte) []byte
}

func (c timed) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.idle))
	return c.Conn.Read(p)
}

func (c timed) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(len(p)) * time.Nanosecond)
	_ = c.SetDeadline(time.Now().Add(c.idle))
	c.written.Add(int64(len(p)))
	if c.rewrite != nil {
		p = c.rewrite(p)
	}
	return c.Conn.Write(p)
}

// dynamicPair migrates a dynamic VM over four connections. Before each round some pages are rewritten,
// zeroed and discarded.
type dynamicPair struct {
	t        *testing.T
	from, to hv.IdleVM
	random   *rand.ChaCha8
	before   func(frozen bool)   // a round, after those changes
	prepared func()              // the destination has made its VM
	rewrite  func([]byte) []byte // what the source writes

	mu      sync.Mutex
	conns   []net.Conn
	written [4]atomic.Int64
}

const pairSize = 12 << 20

func inDynamicPair(t *testing.T, test func(*testing.T, *dynamicPair)) {
	synctest.Test(t, func(t *testing.T) {
		p := &dynamicPair{t: t, from: hv.NewIdleVM(t, pairSize, true), to: hv.NewIdleVM(t, pairSize, true)}
		p.random, p.before = rand.NewChaCha8([32]byte{}), func(bool) {}
		require.NoError(t, p.from.Start())
		p.write(dataStart, pairSize-dataStart)
		test(t, p)
		time.Sleep(time.Second) // for the timers of those that have waited
	})
}

// write fills pages with random bytes in their first quarter, so that they can be compressed.
func (p *dynamicPair) write(at, n int) {
	data := make([]byte, n)
	for i := 0; i < n; i += page {
		_, _ = p.random.Read(data[i : i+page/4])
	}
	require.NoError(p.t, p.from.Space().WriteAt(data, memory.GPA(at)))
}

func (p *dynamicPair) change() {
	space, r := p.from.Space(), rand.New(p.random)
	for i := range 150 {
		n := (1 + r.IntN(8)) * page
		at := dataStart + r.IntN(pairSize-dataStart-n)/page*page
		switch i % 4 {
		case 0:
			require.NoError(p.t, space.WriteAt(make([]byte, n), memory.GPA(at)))
		case 1:
			require.NoError(p.t, space.Discard(memory.GPA(at), uint64(n)))
		default:
			p.write(at, n)
		}
	}
}

func (p *dynamicPair) evict(to memory.Tier, pages int) {
	time.Sleep(2 * time.Second) // fresh pages stay
	p.from.Space().Reclaimer().Evict(to, 0, pages)
	synctest.Wait()
}

func (p *dynamicPair) migrate() error {
	d, err := p.from.StartMigration(nil)
	require.NoError(p.t, err)
	target := &migrate.Destination{Host: receiver{vm: p.to, prepared: p.prepared}}
	var serving sync.WaitGroup
	defer serving.Wait()
	dial := func(context.Context) (io.ReadWriteCloser, error) {
		a, b := net.Pipe()
		serving.Go(func() {
			defer b.Close()
			_ = target.Serve(timed{b, 15 * time.Second, new(atomic.Int64), nil})
		})
		p.mu.Lock()
		defer p.mu.Unlock()
		p.conns = append(p.conns, a)
		return timed{a, 30 * time.Second, &p.written[len(p.conns)-1], p.rewrite}, nil
	}
	c, _ := dial(p.t.Context())
	defer c.Close()
	out := &rounds{MigrationSource: d, before: func(frozen bool) {
		p.change()
		p.before(frozen)
	}}
	err = migrate.Send(p.t.Context(), c, migrate.Hello{ID: "one"}, out, migrate.Options{Downtime: 5 * time.Second, Connections: 4, Dial: dial})
	if err != nil {
		require.NoError(p.t, d.Abort())
	}
	return err
}

func (p *dynamicPair) requireArrived() {
	requireSameMemory(p.t, p.from, p.to, pairSize)
	require.Equal(p.t, hv.StateRunning, p.to.State())
}

func (p *dynamicPair) requireStayed() {
	require.Equal(p.t, hv.StateRunning, p.from.State())
	require.Equal(p.t, hv.StateStopped, p.to.State())
}

func requireSameMemory(t testing.TB, a, b hv.IdleVM, size int) {
	x, y := make([]byte, 1<<20), make([]byte, 1<<20)
	for at := memory.GPA(1 << 20); at < memory.GPA(size); at += 1 << 20 {
		require.NoError(t, a.Space().ReadAt(x, at))
		require.NoError(t, b.Space().ReadAt(y, at))
		require.True(t, bytes.Equal(x, y), "the MiB at %#x", at)
	}
}

// starve leaves the destination so many frames for a time.
func (p *dynamicPair) starve(frames uint64, d time.Duration) {
	p.to.Paging.Frames.SetLimit(frames)
	timer := time.AfterFunc(d, func() { p.to.Paging.Frames.SetLimit(1 << 30) })
	p.t.Cleanup(func() { timer.Stop() })
}

func TestDynamicVMMigratesOverSeveralConnections(t *testing.T) {
	inDynamicPair(t, func(t *testing.T, p *dynamicPair) {
		p.before = func(bool) {
			p.evict(memory.Compress, 300)
			p.evict(memory.SwapResident, 300)
		}
		require.NoError(t, p.migrate())
		u := p.from.Space().Usage()
		require.True(t, u.Compressed > 0 && u.Swapped > 0, "%+v", u)
		p.requireArrived()
		for i := range p.written {
			require.Greater(t, p.written[i].Load(), int64(1<<20), "connection %d", i)
		}
	})
}

// An earlier source reads only its first connection, so heartbeats would block the others.
func TestEarlierSourceOfADynamicVMGetsOneConnection(t *testing.T) {
	inDynamicPair(t, func(t *testing.T, p *dynamicPair) {
		p.rewrite = func(b []byte) []byte {
			return bytes.Replace(b, []byte("fanOutHeartbeats"), []byte("unknownToAnybody"), 1)
		}
		p.prepared = func() { p.starve(6<<20, time.Minute) }
		require.NoError(t, p.migrate())
		p.requireArrived()
		require.Len(t, p.conns, 1)
	})
}

// With few frames all connections wait; with nearly enough, some are at the barrier meanwhile.
func TestConnectionsOutlastAWaitForFrames(t *testing.T) {
	for _, frames := range []uint64{2 << 20, 10 << 20} {
		inDynamicPair(t, func(t *testing.T, p *dynamicPair) {
			began := time.Now()
			p.prepared = func() { p.starve(frames, time.Minute) }
			require.NoError(t, p.migrate())
			require.GreaterOrEqual(t, time.Since(began), time.Minute)
			p.requireArrived()
		})
	}
}

func TestConnectionBreaksDuringAWaitForFrames(t *testing.T) {
	for i := range 4 {
		inDynamicPair(t, func(t *testing.T, p *dynamicPair) {
			began := time.Now()
			p.prepared = func() { p.starve(2<<20, 10*time.Minute) }
			time.AfterFunc(time.Minute, func() {
				p.mu.Lock()
				defer p.mu.Unlock()
				_ = p.conns[i].Close()
			})
			require.Error(t, p.migrate())
			require.Less(t, time.Since(began), 70*time.Second, "connection %d", i)
			p.requireStayed()
		})
	}
}

func TestFrozenVMDoesNotWaitForFramesOnAnyConnection(t *testing.T) {
	inDynamicPair(t, func(t *testing.T, p *dynamicPair) {
		var frozenAt time.Time
		p.before = func(frozen bool) {
			frozenAt = time.Now()
			if frozen {
				require.NoError(t, p.to.Space().Discard(dataStart, pairSize-dataStart))
				p.starve(0, 10*time.Minute)
			}
		}
		require.ErrorContains(t, p.migrate(), "no free memory for the last pages")
		require.Less(t, time.Since(frozenAt), 20*time.Second)
		p.requireStayed()
	})
}

// One connection waits for swap, and the others have finished the round.
func TestConnectionsAndStalledSwap(t *testing.T) {
	for _, inLastRound := range []bool{false, true} {
		inDynamicPair(t, func(t *testing.T, p *dynamicPair) {
			swap, stalled, began := p.from.Paging.Swap, false, time.Now()
			p.before = func(frozen bool) {
				if frozen == inLastRound && !stalled {
					p.evict(memory.SwapResident, map[bool]int{false: 300, true: 1 << 20}[frozen])
					stalled = true
					swap.Hold(true)
					time.AfterFunc(time.Minute, func() { swap.Hold(false) })
				}
			}
			err := p.migrate()
			if inLastRound {
				require.ErrorIs(t, err, hv.ErrSwapStalled)
				p.requireStayed()
				time.Sleep(time.Minute)
			} else {
				require.NoError(t, err)
				require.GreaterOrEqual(t, time.Since(began), time.Minute)
				p.requireArrived()
			}
		})
	}
}

// queued is a round whose memory the test reads.
type queued struct {
	hv.Content
	reader *hv.RoundReader
}

func (q *queued) QueueMemory(_ memory.Range, from *hv.RoundReader) error {
	q.reader = from
	return nil
}

func (*queued) Memory(memory.GPA, []byte) error     { return nil }
func (*queued) ZeroMemory(memory.GPA, uint64) error { return nil }

func TestConnectionsThatWaitForSwapTogetherCountOnce(t *testing.T) {
	inDynamicPair(t, func(t *testing.T, p *dynamicPair) {
		d, err := p.from.StartMigration(nil)
		require.NoError(t, err)
		p.evict(memory.SwapResident, 1<<20)
		require.NoError(t, d.Freeze(t.Context()))
		var round queued
		_, err = d.Copy(&round)
		require.NoError(t, err)
		read := func(at memory.GPA, stall time.Duration) error {
			p.from.Paging.Swap.Hold(true)
			var errs [4]error
			var reading sync.WaitGroup
			for i := range errs {
				one := memory.Range{GPA: at + memory.GPA(i)<<19, Size: uint64(page)}
				reading.Go(func() { errs[i] = round.reader.Copy(&round, one, make([]byte, page), func() error { return nil }) })
			}
			time.Sleep(stall)
			p.from.Paging.Swap.Hold(false)
			reading.Wait()
			return errors.Join(errs[:]...)
		}
		require.NoError(t, read(4<<20, 4*time.Second))
		time.Sleep(time.Minute) // for the link
		require.NoError(t, read(6<<20, 4*time.Second))
		require.ErrorIs(t, read(8<<20, 4*time.Second), hv.ErrSwapStalled)
		require.NoError(t, d.Abort())
	})
}
