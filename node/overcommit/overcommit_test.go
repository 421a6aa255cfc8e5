package overcommit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/memory/memorytest"
	"ringo/memory/npt"
	"ringo/node/admission"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

const (
	mibs     = 1 << 20
	pageSize = 4096
)

// testNode is a manager with real admission control, store and swap, in simulated time.
type testNode struct {
	*Manager
	t     testing.TB
	arena *memorytest.Arena
	disk  *faulty.Injector
	total uint64
	peak  atomic.Uint64 // of the frames in use
}

func onNode(t *testing.T, total, swap, unbacked uint64, f func(n *testNode)) {
	synctest.Test(t, func(t *testing.T) { f(newNode(t, total, swap, unbacked, time.Minute)) })
}

// newNode checks the accounts when the test has ended, and its I/O has had time to drain.
func newNode(t testing.TB, total, swap, unbacked uint64, drain time.Duration) *testNode {
	arena, err := memorytest.NewArena(total + 16*mibs)
	require.NoError(t, err)
	n := &testNode{t: t, arena: arena, total: total}
	settings := Settings{Node: "node1", Unbacked: unbacked}
	if swap != 0 {
		n.disk = &faulty.Injector{Disk: ram.NewBytes(make([]byte, swap+2*mibs), false), Delay: 100 * time.Microsecond}
		settings.Swap, settings.OpenSwap = "device sda", func() (block.Disk, error) { return n.disk, nil }
	}
	life, end := context.WithCancel(context.Background())
	n.Manager = New(Env{
		Life: life, Log: log.New(), Memory: admission.New(total, func() uint64 { return 0 }, nil), Frames: arena,
		Settings: func() Settings { return settings }, Changed: func() {},
	})
	n.workers = 3 // whatever the machine has
	go n.KeepSwap()
	t.Cleanup(func() {
		end()
		n.Close()
		time.Sleep(drain)
		u := n.env.Memory.Usage()
		require.Equal(t, []uint64{total, 0}, []uint64{u.Free, u.Heap.Owners[admission.VMs]})
		require.Zero(t, n.pool.lent.Load())
		require.LessOrEqual(t, n.peak.Load(), total+emergency)
		require.NoError(t, arena.Close())
	})
	return n
}

// testVM is a guest without a balloon driver, whose accesses come from Go.
type testVM struct {
	*Guest
	node   *testNode
	space  *memory.Space
	stamps []uint32 // of each page; 0: never written
	stop   func()
	full   atomic.Bool // its statistics say that no memory is available
}

func (v *testVM) Memory() hv.MemoryStatus {
	s := hv.MemoryStatus{Usage: v.space.Usage(), Size: v.space.Size(), Requested: v.space.Size()}
	if v.full.Load() {
		s.Balloon.Reports, s.Balloon.Stats.Total = uint64(time.Now().Unix()), s.Size
	}
	return s
}

func (v *testVM) SetMemoryTargets(hv.MemoryTargets) bool { return true }

func spec(size, min uint64) Spec {
	return Spec{Name: "web", Size: size, Min: min, Max: size, Buffer: 20, Weight: 100}
}

func (n *testNode) start(s Spec) *testVM { return n.startWith(s, nil) }

// startWith replaces the VM's store, unless that is nil.
func (n *testNode) startWith(s Spec, store memory.Store) *testVM {
	v := &testVM{node: n, stamps: make([]uint32, s.Size/pageSize)}
	var err error
	v.Guest, err = n.Admit(s, v)
	require.NoError(n.t, err)
	require.NoError(n.t, n.AwaitReservations())
	table, err := npt.New(n.arena, npt.Options{MaxPage: memory.Page2M})
	require.NoError(n.t, err)
	backing := v.Backing()
	backing.Store = cmp.Or(store, backing.Store)
	v.space, err = memory.NewDynamicSpace(backing, table, []memory.Slot{{Name: "ram", Size: s.Size}})
	require.NoError(n.t, err)
	v.Attach(v.space)
	v.stop = sync.OnceFunc(func() {
		require.NoError(n.t, v.space.Close())
		v.Close()
		require.NoError(n.t, table.Close())
	})
	n.t.Cleanup(v.stop)
	return v
}

// content is a page that compresses to a half, or for every fourth not at all.
func content(page int, stamp uint32) []byte {
	p := make([]byte, pageSize)
	if stamp != 0 {
		var seed [32]byte
		binary.LittleEndian.PutUint64(seed[:], uint64(page)<<32|uint64(stamp))
		_, _ = rand.NewChaCha8(seed).Read(p[:pageSize>>min(page%4, 1)])
	}
	return p
}

// use verifies and rewrites so many bytes from the start of its memory.
func (v *testVM) use(n uint64) {
	got := make([]byte, pageSize)
	for page := range int(n / pageSize) {
		g := memory.GPA(page * pageSize)
		err := v.space.Demand(g, memory.Read)
		if err == nil {
			err = v.space.ReadAt(got, g)
		}
		if err != nil || !bytes.Equal(content(page, v.stamps[page]), got) {
			v.node.t.Errorf("page %d is wrong: %v", page, err)
			return
		}
		v.stamps[page]++
		if err := v.space.WriteAt(content(page, v.stamps[page]), g); err != nil {
			v.node.t.Error(err)
		}
		v.node.peak.Store(max(v.node.peak.Load(), v.node.arena.InUse()))
	}
}

// background is use on a goroutine; the channel is closed at its end.
func (v *testVM) background(n uint64) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		v.use(n)
	}()
	return done
}

func (n *testNode) has(kind health.Kind) bool {
	for _, p := range n.Problems() {
		if p.Kind == kind {
			return true
		}
	}
	return false
}

func TestABurstInAllGuestsLosesNothing(t *testing.T) {
	onNode(t, 32*mibs, 96*mibs, 0, func(n *testNode) {
		var vms []*testVM
		for range 4 {
			vms = append(vms, n.start(spec(24*mibs, 4*mibs)))
		}
		for range 2 {
			var all sync.WaitGroup
			for _, v := range vms {
				all.Go(func() { v.use(24 * mibs) })
			}
			all.Wait()
		}
		s := n.Status()
		require.NotZero(t, s.VMs.Swapped)
		require.NotZero(t, s.VMs.Refaulted)
		require.LessOrEqual(t, s.VMs.Stored, n.total/storeShare)
		time.Sleep(scanTime + 2*balanceTime)
		require.True(t, n.has(health.MemoryShort))
		for _, v := range vms {
			v.full.Store(true)
		}
		time.Sleep(10 * time.Minute)
		require.Greater(t, n.Status().Wanted, n.Status().Pool)
		require.Empty(t, n.Problems(), "idle guests need nothing, whatever they hold")
		require.GreaterOrEqual(t, n.pool.free(), n.pool.mark(lowPercent))
	})
}

func TestIdleMemoryGoesFirstAndReservationsNever(t *testing.T) {
	onNode(t, 40*mibs, 96*mibs, 0, func(n *testNode) {
		idle, busy := n.start(spec(24*mibs, 8*mibs)), n.start(spec(32*mibs, 4*mibs))
		idle.use(24 * mibs)
		time.Sleep(5 * time.Minute)
		require.Zero(t, idle.Status().Evicted, "nothing is evicted without need")
		for range 3 {
			busy.use(26 * mibs)
			time.Sleep(time.Second)
		}
		require.Zero(t, busy.Status().Refaulted)
		for range 3 {
			busy.use(32 * mibs)
		}
		require.EqualValues(t, 8*mibs, idle.Status().Assigned)
		idle.use(24 * mibs)
	})
}

func TestWeightsDivideThePool(t *testing.T) {
	onNode(t, 28*mibs, 96*mibs, 0, func(n *testNode) {
		s := spec(24*mibs, 2*mibs)
		light := n.start(s)
		s.Weight = 300
		heavy := n.start(s)
		var all sync.WaitGroup
		defer all.Wait()
		end := time.Now().Add(20 * time.Second)
		for _, v := range []*testVM{light, heavy} {
			all.Go(func() {
				for time.Now().Before(end) {
					v.use(24 * mibs)
					time.Sleep(2 * time.Second)
				}
			})
		}
		time.Sleep(10 * time.Second)
		var lightSum, heavySum uint64
		for ; time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			lightSum, heavySum = lightSum+light.Status().Assigned, heavySum+heavy.Status().Assigned
		}
		require.InDelta(t, 8*mibs, light.Status().Target, mibs)
		require.InDelta(t, 19*mibs, heavy.Status().Target, mibs)
		require.Greater(t, heavySum, lightSum*3/2)
	})
}

func TestAStartWaitsForItsReservation(t *testing.T) {
	onNode(t, 32*mibs, 32*mibs, 0, func(n *testNode) {
		v := n.start(spec(24*mibs, 4*mibs))
		v.use(24 * mibs)
		heap := budget.Fixed(0)
		require.NoError(t, n.env.Memory.Reserve(28*mibs, 0, heap))
		require.NoError(t, n.AwaitReservations())
		require.LessOrEqual(t, n.arena.InUse(), uint64(5*mibs))
		v.use(24 * mibs) // with an empty pool, it pages within its reservation
		require.False(t, n.env.Memory.ReserveFrames(pageSize))
		n.env.Memory.Release(28*mibs, 0, heap)
	})
}

func TestACutSwapStallsOnlyWhoDependsOnIt(t *testing.T) {
	onNode(t, 24*mibs, 64*mibs, 0, func(n *testNode) {
		big, small := n.start(spec(32*mibs, 4*mibs)), n.start(spec(16*mibs, 8*mibs))
		big.use(32 * mibs)
		n.disk.Fail(block.ErrGone)
		done := big.background(32 * mibs)
		time.Sleep(5 * time.Minute)
		require.True(t, big.Status().Waiting && n.has(health.MemoryWait) && n.has(health.Swap))
		began := time.Now()
		small.use(8 * mibs)
		require.Equal(t, began, time.Now())
		n.disk.Fail(nil)
		<-done
		time.Sleep(3 * balanceTime)
		require.False(t, n.has(health.MemoryWait) || n.has(health.Swap))
	})
}

func TestUnbackedMemoryRunsOutAndComesBack(t *testing.T) {
	onNode(t, 24*mibs, 0, 64*mibs, func(n *testNode) {
		first, second := n.start(spec(16*mibs, 4*mibs)), n.start(spec(20*mibs, 4*mibs))
		first.use(16 * mibs)
		done := second.background(20 * mibs)
		time.Sleep(5 * time.Minute)
		require.True(t, second.Status().Waiting)
		require.NotZero(t, first.Status().Compressed)

		heap := budget.Fixed(0)
		require.NoError(t, n.env.Memory.Reserve(8*mibs, 0, heap))
		require.ErrorContains(t, n.AwaitReservations(), "their unbacked memory has nowhere to go")
		n.env.Memory.Release(8*mibs, 0, heap)
		first.stop()
		<-done
	})
}

func TestGroupsSharePages(t *testing.T) {
	onNode(t, 16*mibs, 0, 64*mibs, func(n *testNode) {
		var vms []*testVM
		for _, group := range []string{"a", "a", "b", ""} {
			s := spec(4*mibs, 2*mibs)
			s.Group = group
			v := n.start(s)
			v.use(mibs)
			time.Sleep(2 * time.Second)
			v.space.Reclaimer().Evict(memory.Compress, 0, 512)
			vms = append(vms, v)
		}
		for i, shared := range []uint64{0, mibs * 3 / 4, 0, 0} {
			s := vms[i].Status()
			require.Equal(t, []uint64{shared, mibs*3/4 - shared}, []uint64{s.Shared, s.Compressed})
			vms[i].use(mibs)
		}
	})
}

func TestAdmission(t *testing.T) {
	const m = mibs
	for name, c := range map[string]struct{ free, want grant }{
		"swap for all":    {grant{swap: 900 * m}, grant{ram: 128 * m, swap: 512 * m}},
		"swap for a part": {grant{swap: 401 * m}, grant{ram: 240 * m, swap: 400 * m}},
		"too little swap": {grant{swap: 128 * m}, grant{ram: 512 * m}},
		"unbacked":        {grant{unbacked: 900 * m}, grant{ram: 128 * m, unbacked: 384 * m}},
		"some of each":    {grant{swap: 400 * m, unbacked: 100 * m}, grant{ram: 140 * m, swap: 400 * m, unbacked: 100 * m}},
	} {
		c.want.overhead = 512 * m / 100
		require.Equal(t, c.want, back(new(spec(512*m, 128*m)), 512*m, c.free), name)
	}
	onNode(t, 32*m, 40*m, 0, func(n *testNode) {
		v := n.start(spec(24*m, 4*m))
		_, err := n.Admit(spec(48*m, 4*m), nil)
		require.ErrorIs(t, err, admission.ErrNoMemory)
		require.EqualError(t, err, "needs 36 MiB, the node has 28 MiB free of 32 MiB; that is 32 MiB more than its memory-min, "+
			"because swap has 16 MiB left for its 48 MiB; add 32 MiB to node.swap or 32 MiB to node.memory-unbacked")
		require.Equal(t, err, n.Fits(spec(48*m, 4*m), 0))

		require.NoError(t, v.Update(20*m, 20, 100))
		require.EqualValues(t, 12*m, n.Status().Pool)
		require.NoError(t, v.Update(2*m, 20, 100))
		require.NoError(t, v.plugged(16*m))
		require.Equal(t, []uint64{2 * m, 40 * m}, []uint64{v.Status().Reserved, v.Status().Swap})
		require.NoError(t, v.plugged(40*m))
		require.EqualValues(t, 26*m, v.Status().Reserved, "what swap cannot back is reserved")
		require.ErrorIs(t, v.canGrow(80*m), admission.ErrNoMemory)
		require.ErrorIs(t, v.plugged(56*m), admission.ErrNoMemory)
		require.EqualValues(t, 64*m, v.Status().Size)
	})
}

// sleepUntilStale lets the pages that were faulted in become evictable.
func sleepUntilStale() { time.Sleep(1100 * time.Millisecond) }
