package nucleus

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"ringo/nucleus/reg"
)

// The test image's group "background" shows shares and delays with the real runtime.

const testSlice, testNow = reservedMicros * 1000, 1 << 30 // in ticks

// backgroundCPU is the first of some CPUs, with a thread of the class.
func backgroundCPU(t *testing.T, n uint32) (*CPU, *Thread) {
	resetThreads()
	resetGuests(n)
	guestsWaiting.Store(0)
	asCPU(t, 0)
	t.Cleanup(func() { clearBytes(uintptr(unsafe.Pointer(&background)), unsafe.Sizeof(background)) })
	th := mustThread(t)
	th.background = 1
	return &cpus[0], th
}

func TestReservedTurns(t *testing.T) {
	c, th := backgroundCPU(t, 1)
	pushBackground(th)
	c.reserveTurnAt(testNow)
	require.Same(t, th, c.popThread())
	th.started = testNow
	c.beginBackgroundTurn(th)
	require.EqualValues(t, testNow+testSlice, c.sliceEnd)
	c.endBackgroundTurn(c.sliceEnd)

	const next = testNow + reservedParts*testSlice
	pushBackground(th)
	c.armed = 0
	c.reserveTurnAt(next - 1)
	require.Nil(t, c.popThread())
	require.EqualValues(t, next, c.armed)

	ordinary := mustThread(t)
	c.pushThread(ordinary)
	c.reserveTurnAt(next)
	require.EqualValues(t, 1, c.runCount.Load(), "a host thread waits")
	c.reserveTurnAt(next + maxGapSlices*testSlice)
	require.Same(t, ordinary, c.popThread())
	require.Same(t, th, c.popThread(), "but does not starve it")
}

func TestSpareTurnEndsForAnyThread(t *testing.T) {
	c, th := backgroundCPU(t, 1)
	pushBackground(th)
	require.False(t, c.mayHalt())
	require.Same(t, th, c.dispatch(c.spareThread()))
	require.Same(t, th, c.leave(th))
	heartbeat := mustThread(t)
	ready(heartbeat)
	require.Same(t, heartbeat, c.leave(th))
	require.Zero(t, idleMask[0].Load()|background.spare[0].Load())
}

// A thread of either class ends a spare turn only if no other CPU is idle.
func TestThreadsPreferIdleCPUs(t *testing.T) {
	c, th := backgroundCPU(t, 3)
	setIdle(1)
	background.spare[0].Store(1 << 1)
	for _, th := range []*Thread{th, mustThread(t)} {
		setIdle(2)
		ready(th)
		require.Equal(t, []uint32{0, 0, 1}, []uint32{c.runCount.Load(), cpus[1].resched.Load(), cpus[2].resched.Swap(0)})
	}
}

var fakeRuntime struct {
	m, g     [2]uintptr
	stopping bool
}

func TestCollectorIsInBackground(t *testing.T) {
	was, rt := collector, &fakeRuntime
	defer func() { collector, rt.stopping, rt.m[1] = was, false, 0 }()
	collector.curg = 8
	collector.startPC = 8
	collector.workers = [3]uintptr{1, 2, 3}
	collector.stopping = uintptr(unsafe.Pointer(&rt.stopping))
	th := Thread{fsBase: uint64(uintptr(unsafe.Pointer(&rt.m)))}
	require.False(t, th.inBackground(), "no goroutine")
	rt.m[1] = uintptr(unsafe.Pointer(&rt.g))
	for _, rt.g[1] = range []uintptr{4, 3, 2, 1} {
		require.Equal(t, rt.g[1] != 4, th.inBackground())
	}
	rt.stopping = true
	require.False(t, th.inBackground())
}

func TestSpareTurnsAreShortWhileAVCPUMayWaitForOne(t *testing.T) {
	c, _ := backgroundCPU(t, 1)
	slice := sliceMicros * ticksPerUs
	c.vcpuBlocked = testNow
	require.EqualValues(t, testSlice, c.spareSlice(testNow+slice-1))
	require.Equal(t, slice, c.spareSlice(testNow+slice))
}

func TestInterleaving(t *testing.T) {
	c, _ := backgroundCPU(t, 2)
	first, second := mustThread(t), mustThread(t)
	c.pushGuest(new(Guest))
	c.pushThread(first)
	c.noteDisplacement(testNow)
	require.False(t, c.owesGuests(2*testNow), "there is no background work")

	c.turnStart = testNow
	c.noteDisplacement(testNow)
	due := testNow + maxDisplacement()
	require.Equal(t, due, c.armed)
	c.interleave(due - 1)
	require.True(t, PreemptOn(&c.Vendor))
	c.interleave(due)
	c.pushThread(second)
	require.False(t, PreemptOn(&c.Vendor))
	require.Nil(t, cpus[1].steal())
	require.Equal(t, testNow+reservedParts*maxDisplacement(), c.reservedAt)
	c.releaseThreads()
	require.Same(t, first, cpus[1].steal())
	require.Same(t, second, c.popThread())
	require.EqualValues(t, MaxCPUs, nextQueued(0))
}

// Times from a counter that was ahead hold up neither threads nor interrupts.
func TestCounterSetBack(t *testing.T) {
	ahead := reg.ReadTSC() + 1<<50
	correct := func(c *CPU) {
		c.counterSet()
		if c.armed != 0 && c.armed < ahead {
			c.interrupt(vectorTimer)
		}
	}
	t.Run("held threads", func(t *testing.T) {
		c, _ := backgroundCPU(t, 1)
		c.pushThread(mustThread(t))
		c.holdThreads(ahead)
		correct(c)
		require.NotNil(t, c.popThread())
	})
	t.Run("reserved turns", func(t *testing.T) {
		c, th := backgroundCPU(t, 1)
		c.promoteBackground(ahead)
		pushBackground(th)
		correct(c)
		require.NotNil(t, c.popThread())
	})
	t.Run("end of a reserved turn", func(t *testing.T) {
		c, th := backgroundCPU(t, 1)
		th.turn, th.started = turnReserved, ahead
		c.beginBackgroundTurn(th)
		heartbeat := mustThread(t)
		ready(heartbeat)
		correct(c)
		require.Equal(t, heartbeat.id, c.leave(th).id)
		require.Less(t, c.reservedAt, ahead)
	})
	t.Run("coalescing", func(t *testing.T) {
		c, _ := backgroundCPU(t, 1)
		g := &busyGuest
		for c.guest = g.addr(); !g.coalesced(); {
			c.noteInterrupts(g, ahead)
		}
		correct(c)
		require.Less(t, c.coalescing.until, ahead)
	})
}

func TestReleasedThreadsWakeIdleCPUs(t *testing.T) {
	c, _ := backgroundCPU(t, 2)
	c.pushThread(mustThread(t))
	c.pushThread(mustThread(t))
	c.holdThreads(testNow)
	require.True(t, cpus[1].mayHalt())
	c.releaseThreads()
	require.NotZero(t, cpus[1].resched.Load())
}

func TestThreadAvoidsHeldQueue(t *testing.T) {
	c, _ := backgroundCPU(t, 2)
	c.pushThread(mustThread(t))
	c.holdThreads(testNow)
	ready(mustThread(t))
	require.EqualValues(t, 1, cpus[1].runCount.Load(), "no host thread wants that CPU")
}

func TestCappedGuestInheritsNoLongQuickLimit(t *testing.T) {
	c, _ := backgroundCPU(t, 1)
	was := guestRunFn
	defer func() { guestRunFn, busyGuest = was, Guest{} }()
	guestRunFn = func(*Guest, *VendorWords) Verdict { return VerdictExit }
	c.limitQuick(new(Guest), reg.ReadTSC()) // whose thread then blocks
	busyGuest.SetShare(100, 1, 1)
	quickEnter(c.dispatch(mustThread(t)), c, busyGuest.addr())
	require.LessOrEqual(t, c.armed, reg.ReadTSC()+quickMicros*ticksPerUs)
}
