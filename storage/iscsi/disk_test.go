package iscsi

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
	"ringo/testkit/memnet"
)

const (
	ourName   = "iqn.2026-01.org.example:node1"
	unitBytes = 1 << 20
)

// quick has a target noticed in a fraction of a second. It is for simulated time only.
var quick = scsi.Timeouts{
	Connect: 2 * time.Second, NopInterval: 100 * time.Millisecond, NopTimeout: 300 * time.Millisecond, Command: 600 * time.Millisecond,
	Retry: 100 * time.Millisecond, Poll: 50 * time.Millisecond, Closing: time.Second, NoPath: 10 * time.Second, Stagger: 3 * time.Second,
}

// unhurried is for tests on real time, which must not notice a busy machine.
var unhurried = scsi.Timeouts{
	Connect: 5 * time.Minute, NopInterval: time.Minute, NopTimeout: 5 * time.Minute, Command: 5 * time.Minute,
	Retry: time.Second, Poll: 10 * time.Second, Closing: 5 * time.Minute, NoPath: 5 * time.Minute, Stagger: time.Minute,
}

// fabrics has a network for each portal, since synctest bubbles cannot share one.
type fabrics struct{ byPortal sync.Map }

func (f *fabrics) Listen(address string) net.Listener {
	n := new(memnet.Network)
	defer f.byPortal.Store(address, n)
	return n.Listen(address)
}

func (f *fabrics) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	n, _ := f.byPortal.LoadOrStore(address, new(memnet.Network))
	return n.(*memnet.Network).Dial(ctx, network, address)
}

// san connects all tests to the fake target. No address is used twice.
var (
	san       fabrics
	addresses atomic.Int64
)

// listen opens a portal at a new address.
func listen() net.Listener {
	return san.Listen(fmt.Sprintf("portal%d.example:3260", addresses.Add(1)))
}

// simulate runs a subtest on simulated time.
func simulate(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

// newTarget has a unit of 1 MiB at a number of portals. It may be changed before it listens.
func newTarget(t testing.TB, portals int, change ...func(*memtarget.Target)) (*memtarget.Target, Config) {
	target := &memtarget.Target{Name: "iqn.2026-01.org.example:disks", Unit: memtarget.NewUnit(unitBytes)}
	for _, f := range change {
		f(target)
	}
	c := Config{Dial: san.Dial, Initiator: ourName, Target: target.Name, LUN: 1, Log: t.Logf, timeouts: quick}
	for range portals {
		l := listen()
		target.Serve(l)
		c.Portals = append(c.Portals, l.Addr().String())
	}
	t.Cleanup(target.Close)
	return target, c
}

func misbehave(f func(*pdu.Header) memtarget.Fault) func(*memtarget.Target) {
	return func(t *memtarget.Target) { t.Misbehave = f }
}

func open(t testing.TB, c Config) *Disk {
	t.Helper()
	d, err := Open(context.Background(), c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// TestOpenWhileAPathReturns: one portal is back while Open still waits for a silent one.
func TestOpenWhileAPathReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 2)
		back := time.Now().Add(time.Second)
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == c.Portals[1] {
				<-ctx.Done()
			} else if time.Now().Before(back) {
				return nil, net.ErrClosed
			}
			return san.Dial(ctx, network, address)
		}
		defer time.AfterFunc(time.Minute, func() {
			t.Error("Open hangs")
			target.Close()
		}).Stop()
		_, err := Open(t.Context(), c)
		require.True(t, Transient(err))
		synctest.Wait()
		require.Zero(t, target.Sessions())
	})
}

func TestInfo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1)
		d := open(t, c)
		require.Equal(t, block.Info{
			Size: unitBytes, Sector: 512, Physical: 4096, Queues: 1, Cache: true, Discard: true, Zeroes: true,
			Model: "RINGO MEMORY", Serial: "memory-1",
		}, d.Info())
	})
}

// TestModel has all kinds of requests, with bursts, short segments and many commands for
// one request.
func TestModel(t *testing.T) {
	target, c := newTarget(t, 1)
	c.Log, c.timeouts = nil, unhurried // rapid does not run under synctest
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		target.Unit.Clear()
		d, err := Open(context.Background(), c)
		require.NoError(t, err)
		return disktest.Subject{Disk: d}
	})
}

func TestStress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1, func(target *memtarget.Target) { target.Window = 3 })
		disktest.Stress(t, open(t, c), 300)
	})
}

// TestFaults has a target do everything wrong, at any PDU. Nobody notices but by time.
func TestFaults(t *testing.T) {
	for name, fault := range map[string]memtarget.Fault{
		"cut": memtarget.Cut, "stall": memtarget.Stall, "corrupt": memtarget.Corrupt, "lose": memtarget.Lose,
	} {
		simulate(t, name, func(t *testing.T) {
			var count, faults atomic.Int64
			_, c := newTarget(t, 1, misbehave(func(h *pdu.Header) memtarget.Fault {
				if n := count.Add(1); n < 60 || n%331 != 0 || h.Op() == pdu.LoginResp {
					return memtarget.None
				}
				faults.Add(1)
				return fault
			}))
			c.Log = nil
			disktest.Stress(t, open(t, c), 250)
			require.Greater(t, faults.Load(), int64(3))
		})
	}
}

// TestSilence measures how long it takes until a silent target is given up.
func TestSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.Less(t, scsi.DiskTimeouts.NopTimeout, 5*time.Second)
		var silent atomic.Bool
		_, c := newTarget(t, 1, misbehave(func(*pdu.Header) memtarget.Fault {
			if silent.Swap(false) {
				return memtarget.Stall
			}
			return memtarget.None
		}))
		d := open(t, c)
		begin := time.Now()
		silent.Store(true)
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
		require.Equal(t, quick.NopTimeout, time.Since(begin))
	})
}

func TestResize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 1)
		d := open(t, c)
		resized := make(chan uint64, 9)
		d.OnResize(func() { resized <- d.Info().Size })
		target.Unit.Resize(2 * unitBytes)
		target.Attention(codeCapacity)
		require.EqualValues(t, 2*unitBytes, <-resized, "an idle disk notices too")
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 2*unitBytes-512))
	})
}

// answers takes completions.
type answers chan *block.Request

func (a answers) Complete(r *block.Request, _ bool) { a <- r }

func sectorOf(b byte) []byte { return bytes.Repeat([]byte{b}, 512) }

// firstByte is what the LUN holds at its start.
func firstByte(target *memtarget.Target) (b byte) {
	_ = target.Unit.View(func(data []byte) error {
		b = data[0]
		return nil
	})
	return b
}

// startWrite fills the first sector, as far as that goes without time passing.
func startWrite(d *Disk, b byte) answers {
	done := make(answers, 1)
	d.Submit(0, []*block.Request{{Op: block.Write, Length: 512, Pieces: [][]byte{sectorOf(b)}, Done: done}})
	synctest.Wait()
	return done
}

func TestAbort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lose atomic.Bool
		target, c := newTarget(t, 1, misbehave(func(h *pdu.Header) memtarget.Fault {
			if h.Op() == pdu.Command && lose.Load() {
				return memtarget.Lose
			}
			return memtarget.None
		}))
		c.timeouts.Command = time.Hour
		d := open(t, c)
		lose.Store(true)
		done := make(answers, 2)
		lost := &block.Request{Op: block.Write, Length: 512, Pieces: [][]byte{make([]byte, 512)}, Done: done}
		d.Submit(0, []*block.Request{lost})
		time.Sleep(50 * time.Millisecond)
		require.Empty(t, done)
		d.Abort(func(r *block.Request) bool { return r != lost })
		require.Empty(t, done)
		d.Abort(func(r *block.Request) bool { return r == lost })
		require.ErrorIs(t, (<-done).Err, block.ErrAborted)
		lose.Store(false)
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
		require.Equal(t, 1, target.Sessions())
	})
}

// TestCloseWithoutTarget does not wait for one that never comes back.
func TestCloseWithoutTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 1)
		d := open(t, c)
		target.Close()
		done := make(answers, 1)
		d.Submit(0, []*block.Request{{Op: block.Read, Length: 512, Pieces: [][]byte{make([]byte, 512)}, Done: done}})
		require.NoError(t, d.Close())
		require.ErrorIs(t, (<-done).Err, block.ErrAborted)
		require.ErrorIs(t, block.Sync(d), block.ErrGone)
	})
}

// BenchmarkRead shows that requests allocate nothing.
func BenchmarkRead(b *testing.B) {
	_, c := newTarget(b, 1)
	c.timeouts = unhurried
	d := open(b, c)
	done := make(answers, 1)
	r := &block.Request{Op: block.Read, Length: 4096, Pieces: [][]byte{make([]byte, 4096)}, Done: done}
	list := []*block.Request{r}
	b.ReportAllocs()
	for b.Loop() {
		d.Submit(0, list)
		<-done
	}
	require.NoError(b, r.Err)
}
