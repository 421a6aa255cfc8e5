package nvmetcp

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/disktest"
	"ringo/storage/nvmetcp/memtarget"
)

// arrayCases run on the fake and on Linux.
var arrayCases = []struct {
	name string
	run  func(*testing.T, *array)
}{
	{"data", testData},
	{"data without digests", func(t *testing.T, a *array) {
		a.config.WithoutDigests = true
		testData(t, a)
	}},
	{"several queues", testSeveralQueues},
	{"refusals", testRefusals},
	{"ANA", testANA},
	{"growth", testGrowth},
	{"port closed under load", func(t *testing.T, a *array) {
		testCut(t, a, func(*wires) { a.setPort(0, false) }, func(*wires) { a.setPort(0, true) })
	}},
	{"path silent under load", func(t *testing.T, a *array) {
		testCut(t, a, func(w *wires) { w.hold(func(x *wire) bool { return x.portal == a.config.Portals[0] }) }, (*wires).release)
	}},
	{"takeover", testTakeover},
	{"forgotten reservation", testForgotten},
	{"foreign reservation", testForeign},
	{"keys", testKeys},
	{"fencing probe", testProbe},
	{"cluster pool", testPool},
	{"holder evicts late write", func(t *testing.T, a *array) { testEvict(t, a, true) }},
	{"holder with late write is evicted", func(t *testing.T, a *array) { testEvict(t, a, false) }},
	{"new key leaves old connections out", testOldConnections},
	{"registry after a restart", testRegistryRestart},
}

func testData(t *testing.T, a *array) {
	d, _ := a.disk(t, 1)
	info := d.Info()
	require.EqualValues(t, arrayBytes, info.Size)
	require.Len(t, info.WWN, 32)
	require.True(t, info.Cache && info.Discard && info.Zeroes)

	want := make([]byte, arrayBytes)
	random := rand.NewChaCha8([32]byte{})
	for _, n := range []int{arrayBytes, 1<<20 + 4096, 64 << 10, 20 << 10, 16 << 10, 4096} {
		p := want[arrayBytes-n:]
		_, _ = random.Read(p)
		r := &block.Request{Op: block.Write, Offset: uint64(arrayBytes - n), Length: uint64(n), FUA: true, Pieces: [][]byte{p[:7], nil, p[7 : n-99], p[n-99:]}}
		require.NoError(t, block.Do(d, r))
	}
	require.NoError(t, block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: 8192, Length: 1 << 20, Unmap: true}))
	clear(want[8192:][:1<<20])
	require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Offset: 2 << 20, Length: 1 << 20}))
	clear(want[2<<20:][:1<<20]) // as both targets do
	require.NoError(t, block.Sync(d))
	got := make([]byte, arrayBytes)
	require.NoError(t, block.Do(d, &block.Request{Op: block.Read, Length: arrayBytes, Pieces: [][]byte{got[:1], got[1:70001], got[70001:]}}))
	require.True(t, bytes.Equal(want, got))
	disktest.Stress(t, d, 20)
}

func testRefusals(t *testing.T, a *array) {
	for want, change := range map[error]func(*Config){
		ErrRefused:     func(c *Config) { c.Subsystem += "x" },
		ErrNoNamespace: func(c *Config) { c.Namespace = 2 },
	} {
		c, _ := a.node(t, 1)
		change(&c)
		_, err := Open(t.Context(), c)
		require.ErrorIs(t, err, want)
		require.False(t, Transient(err))
	}
}

func testANA(t *testing.T, a *array) {
	d, w := a.disk(t, 1)
	only := func(port int) { // the other port's I/O queue must stay unused
		w.hold(func(x *wire) bool { return x.io && x.portal != a.config.Portals[port] })
		for range 4 {
			require.NoError(t, write(d, 1))
		}
		require.False(t, w.keeps())
		w.release()
	}
	a.setState(0, memtarget.NonOptimized)
	a.awaitPaths(t, &d.multipath, "slower", "active")
	only(1)
	a.setState(1, memtarget.Inaccessible)
	a.awaitPaths(t, &d.multipath, "slower", "standby")
	only(0)
	a.setState(0, memtarget.Inaccessible)
	done := begin(d, 2)
	a.awaitPaths(t, &d.multipath, "standby", "standby")
	require.Empty(t, done)
	a.setState(1, memtarget.Optimized)
	require.NoError(t, <-done)
	requireContent(t, d, 2)
}

func testGrowth(t *testing.T, a *array) {
	d, _ := a.disk(t, 1)
	var told atomic.Uint64
	d.OnResize(func() { told.Store(d.Info().Size) })
	for _, size := range []uint64{2 * arrayBytes, 3 * arrayBytes} { // the second event must have been unmasked
		a.resize(int(size))
		a.await(t, "the new size", func() bool { return told.Load() == size })
		require.NoError(t, block.WriteAt(d, filled(1), size-4096))
	}
}

// testCut has writers read back their blocks while a path is lost and returns.
func testCut(t *testing.T, a *array, cut, mend func(*wires)) {
	d, w := a.disk(t, 1)
	require.NoError(t, d.Fence(t.Context(), 1))
	const writers, length = 8, 32 << 10
	var rounds [writers]atomic.Int64
	var stop atomic.Bool
	var all sync.WaitGroup
	defer all.Wait()
	defer stop.Store(true)
	for i := range rounds {
		all.Go(func() {
			for got := make([]byte, length); !stop.Load(); time.Sleep(20 * time.Millisecond) {
				want := bytes.Repeat([]byte{byte(i), byte(rounds[i].Add(1))}, length/2)
				if err, err2 := block.WriteAt(d, want, uint64(i*length)), block.ReadAt(d, got, uint64(i*length)); err != nil || err2 != nil || !bytes.Equal(want, got) {
					t.Errorf("writer %d does not read its block back: %v, %v", i, err, err2)
				}
			}
		})
	}
	progress := func() {
		for i := range rounds {
			for goal := rounds[i].Load() + 3; rounds[i].Load() < goal; {
				time.Sleep(10 * time.Millisecond)
			}
		}
	}
	progress()
	first := d.current(d.paths[0])
	cut(w)
	<-first.life.Done()
	progress()
	mend(w)
	a.awaitPaths(t, &d.multipath, "active", "active")
	progress()
}

func testTakeover(t *testing.T, a *array) {
	one, w := a.disk(t, 1)
	two, _ := a.disk(t, 2)
	lost := make(chan error, 2)
	one.OnFenced(func(err error) { lost <- err })
	require.NoError(t, one.Fence(t.Context(), 1))
	require.NoError(t, one.Fence(t.Context(), 1))
	require.NoError(t, write(one, 1))
	require.ErrorIs(t, write(two, 2), block.ErrFenced)
	require.ErrorIs(t, two.Fence(t.Context(), 2), block.ErrFenced)
	requireFences(t, two, 1, 1)

	w.hold(ioQueues)
	late := begin(one, 9)
	a.await(t, "the write on the wire", w.keeps)
	require.NoError(t, two.Fence(t.Context(), 2, 1))
	require.NoError(t, write(two, 2))
	w.release()
	require.ErrorIs(t, <-late, block.ErrFenced)
	require.ErrorIs(t, <-lost, block.ErrFenced)
	requireContent(t, one, 2)
	require.ErrorIs(t, one.Fence(t.Context(), 1), block.ErrFenced)
	require.NoError(t, one.Unfence(t.Context()))
	requireFences(t, two, 2, 2)

	require.NoError(t, two.Fence(t.Context(), 3))
	requireFences(t, two, 3, 3)
	require.NoError(t, two.Unfence(t.Context()))
	requireFences(t, two, 0)
	require.ErrorIs(t, write(one, 9), block.ErrFenced, "until it calls Fence")
	require.NoError(t, one.Fence(t.Context(), 4))
	require.NoError(t, write(one, 4))
	require.Empty(t, lost)
}

func testForgotten(t *testing.T, a *array) {
	d, _ := a.disk(t, 1)
	lost := make(chan error, 1)
	d.OnFenced(func(err error) { lost <- err })
	require.NoError(t, d.Fence(t.Context(), 1))
	require.NoError(t, write(d, 1))
	for key, want := range []error{nil, block.ErrFenced} { // the same key resumes writes; another does not
		a.restart()
		require.ErrorIs(t, <-lost, errForgotten)
		held := begin(d, byte(2+key))
		requireContent(t, d, byte(1+key))
		require.Empty(t, held)
		require.NoError(t, d.Fence(t.Context(), uint64(1+key)))
		require.ErrorIs(t, <-held, want)
		requireContent(t, d, 2)
	}
}

func testForeign(t *testing.T, a *array) {
	other, _ := a.disk(t, 1)
	require.NoError(t, other.exclusively(t.Context(), func(r reserver) error {
		const writeExclusive = 1
		require.NoError(t, r.register(0, 7))
		return r.send(opAcquire, writeExclusive<<8, 7, 0)
	}))
	g, _ := a.registry(t, 2, 0)
	require.ErrorIs(t, g.Register(t.Context(), 1), block.ErrFenced)
	d, _ := a.disk(t, 3)
	require.ErrorIs(t, d.Fence(t.Context(), 1, 7), block.ErrFenced)
	require.NoError(t, d.ClearReservations(t.Context(), 1))
	requireFences(t, d, 0)
}

func testKeys(t *testing.T, a *array) {
	one, _ := a.registry(t, 1, 0)
	require.Equal(t, block.RegistryState{Up: 2}, one.State())
	require.ErrorIs(t, write(one, 1), block.ErrNotSent)
	require.ErrorIs(t, one.Evict(t.Context(), 5), block.ErrFenced)
	requireContent(t, one, 0)
	require.NoError(t, one.Register(t.Context(), 10))
	require.Equal(t, block.RegistryState{Up: 2, Registered: 2}, one.State())
	two, _ := a.registry(t, 2, 20)
	require.NoError(t, write(one, 1))
	require.NoError(t, write(two, 2))
	requireFences(t, two, 10, 10, 20)

	require.NoError(t, one.Register(t.Context(), 11))
	require.NoError(t, two.Register(t.Context(), 21))
	requireFences(t, two, 11, 11, 21)
	require.NoError(t, two.Evict(t.Context(), 10), "a missing key")
	require.Error(t, two.Evict(t.Context(), 21), "its own")
	require.NoError(t, two.WriteUnchecked(t.Context(), make([]byte, two.Info().Sector), 4096))

	var changes atomic.Int64
	two.OnChange(func() { changes.Add(1) })
	require.NoError(t, one.Sweep(t.Context(), 21))
	requireFences(t, one, 11, 11)
	a.await(t, "the notification", func() bool { return two.State().Registered == 0 && changes.Load() > 0 })
	require.ErrorIs(t, write(two, 9), block.ErrNotSent)
	require.ErrorIs(t, two.WriteUnchecked(t.Context(), make([]byte, two.Info().Sector), 0), block.ErrFenced)
	require.ErrorIs(t, two.Evict(t.Context(), 11), block.ErrFenced)
	requireContent(t, two, 2)
}

func testProbe(t *testing.T, a *array) {
	first, _ := a.registry(t, 1, 0)
	a.config.Instance = 1
	second, _ := a.registry(t, 1, 0)
	require.NoError(t, fenceprobe.Run(t.Context(), first, second, 10, 20, 4096))
	requireFences(t, first, 10, 10)
}

// testEvict keeps a write in the network until after its key's eviction.
func testEvict(t *testing.T, a *array, byHolder bool) {
	one, _ := a.registry(t, 1, 0)
	if byHolder {
		require.NoError(t, one.Register(t.Context(), 10))
	}
	two, w := a.registry(t, 2, 20)
	require.NoError(t, one.Register(t.Context(), 10))
	w.hold(ioQueues)
	late := begin(two, 9)
	a.await(t, "the write on the wire", w.keeps)
	require.NoError(t, one.Evict(t.Context(), 20))
	requireFences(t, one, 10, 10)
	require.NoError(t, write(one, 1))
	w.release()
	require.ErrorIs(t, <-late, block.ErrFenced)
	requireContent(t, one, 1)
}

// testOldConnections delivers a write of a dropped connection after its host has a new key.
func testOldConnections(t *testing.T, a *array) {
	g, w := a.registry(t, 1, 10)
	w.hold(allWires)
	late := begin(g, 9)
	a.await(t, "the write on the wire", w.keeps)
	g.Disconnect()
	require.ErrorIs(t, <-late, block.ErrUnanswered)
	a.await(t, "a new controller", func() bool { return g.State() == block.RegistryState{Up: 2, Registered: 1} })
	require.NoError(t, g.Register(t.Context(), 11))
	requireFences(t, g, 10, 10, 11)
	require.NoError(t, g.Evict(t.Context(), 10))
	require.NoError(t, write(g, 1))
	w.deliver()
	time.Sleep(300 * time.Millisecond)
	requireContent(t, g, 1)
}

func testRegistryRestart(t *testing.T, a *array) {
	g, _ := a.registry(t, 1, 10)
	a.restart()
	a.await(t, "new controllers", func() bool { return g.State() == block.RegistryState{Up: 2} })
	require.ErrorIs(t, write(g, 9), block.ErrNotSent)
	requireFences(t, g, 0)
	require.NoError(t, g.Register(t.Context(), 11))
	requireFences(t, g, 11, 11)
	require.NoError(t, write(g, 1))
}
