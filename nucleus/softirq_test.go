package nucleus

import (
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// softCPU is a CPU whose thread works for a guest, with an interrupt that handler 7 may
// serve.
func softCPU(t *testing.T) (c *CPU, worker *Thread, fd uint64) {
	resetIRQs()
	resetThreads()
	c, worker = &cpus[0], mustThread(t)
	fd = openFD(fdEvent, 0, 0)
	require.Zero(t, bindSoftirq(bindMSI(0, fd), 7))
	c.current, worker.lends = uintptr(unsafe.Pointer(worker)), 1
	c.busy.Store(1)
	t.Cleanup(func() {
		*c = CPU{}
		softDue[0].Store(0)
	})
	return c, worker, fd
}

func TestInterruptGoesToGuestsThread(t *testing.T) {
	c, worker, fd := softCPU(t)
	c.armed = 1 // the timer is due
	c.deviceInterrupt(vectorDevice)
	require.Zero(t, fdTable[fd].count, "the driver's goroutine sleeps on")
	require.EqualValues(t, 1<<7, softDue[0].Load())
	require.Equal(t, errno(syscall.EINTR), c.serve(worker).Regs.RAX)
	require.Zero(t, c.wants)

	// The thread has left the CPU before it came to that: the driver's own does it.
	c.deviceInterrupt(vectorDevice)
	c.passSoftirqs()
	require.Zero(t, softDue[0].Load())
	require.EqualValues(t, 1, fdTable[fd].count)

	// Another thread may work for long.
	worker.lends = 0
	c.deviceInterrupt(vectorDevice)
	require.Zero(t, softDue[0].Load())
	require.EqualValues(t, 2, fdTable[fd].count)

	// A guest that runs ends its turn.
	c.guest = 1
	c.deviceInterrupt(vectorDevice)
	require.EqualValues(t, 1, c.guestOver)
	require.EqualValues(t, 1<<7, softDue[0].Load())
}

// TestUnheardEvent: while no thread waits for events, one that comes takes the P from a
// guest's thread.
func TestUnheardEvent(t *testing.T) {
	c, worker, fd := softCPU(t)
	require.Zero(t, bindSoftirq(uint64(vectorDevice), maxSoftirqs), "no handler any more")
	c.quick = 1
	c.deviceInterrupt(vectorDevice)
	require.EqualValues(t, 1, fdTable[fd].count)
	require.EqualValues(t, 1, c.guestOver)
	require.Equal(t, errno(syscall.EAGAIN), c.serve(worker).Regs.RAX)

	pollHead = worker.id
	c.guestOver = 0
	c.deviceInterrupt(vectorDevice)
	require.Zero(t, c.guestOver)
	require.Zero(t, c.wants)
	pollHead = 0
}

func TestBindSoftirqRefusesPins(t *testing.T) {
	resetIRQs()
	fd := openFD(fdEvent, 0, 0)
	pin := bindISA(4, fd, 0)
	require.NotNil(t, bindingOf(pin))
	require.Equal(t, errno(syscall.EINVAL), bindSoftirq(pin, 0))
	require.Equal(t, errno(syscall.EINVAL), bindSoftirq(vectorDevice+9, 0))
}

// TestSoftirqRunsOnceAtATime: no call is lost, none runs beside another, and none after
// the handler was removed.
func TestSoftirqRunsOnceAtATime(t *testing.T) {
	var inside, asked, seen atomic.Int64
	s := &softirq{done: make(chan struct{}), f: func() bool {
		if inside.Add(1) != 1 {
			t.Error("two at once")
		}
		seen.Store(asked.Load())
		inside.Add(-1)
		return false
	}}
	n, ok := addSoftirq(s)
	require.True(t, ok)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 10_000 {
				asked.Add(1)
				s.run(true)
			}
		})
	}
	all.Wait()
	require.EqualValues(t, 40_000, seen.Load())

	stop := time.AfterFunc(time.Millisecond, func() { removeSoftirq(n, s) })
	defer stop.Stop()
	for softirqs[n].Load() != nil {
		s.run(true)
	}
	seen.Store(-1)
	s.run(true)
	require.EqualValues(t, -1, seen.Load())
}

// TestSoftirqsEndOnGuestsThread: a device that completes without end is left to its
// driver.
func TestSoftirqsEndOnGuestsThread(t *testing.T) {
	calls := 0
	s := &softirq{f: func() bool {
		calls++
		return true
	}}
	require.True(t, s.serve(true))
	require.Equal(t, softRounds, calls)
}

// A handler may allocate. On a guest's thread, the guest would then wait for the collector.
func TestGuestsThreadServesNoInterruptWhileTheCollectorMarks(t *testing.T) {
	was := collector
	defer func() { collector, fakeCollector.marking = was, 0 }()
	collector.marking, fakeCollector.marking = uintptr(unsafe.Pointer(&fakeCollector.marking)), 1
	c, _, fd := softCPU(t)
	c.deviceInterrupt(vectorDevice)
	require.Zero(t, softDue[0].Load())
	require.EqualValues(t, 1, fdTable[fd].count)
}

// A panic that never arrives would leave the device unserved, without a word in the log.
func TestAPanicInAHandlerLeavesAttend(t *testing.T) {
	events, signal, err := os.Pipe()
	require.NoError(t, err)
	defer events.Close()
	defer signal.Close()
	_, err = signal.Write(oneMore[:])
	require.NoError(t, err)
	t.Cleanup(func() { softirqs = [maxSoftirqs]atomic.Pointer[softirq]{} })

	arrived := make(chan any, 1)
	go func() {
		defer func() { arrived <- recover() }()
		(&Interrupt{f: events}).Attend(func() bool { panic("planted") })
	}()
	select {
	case p := <-arrived:
		require.Equal(t, "planted", p)
	case <-time.After(30 * time.Second):
		t.Fatal("the handler's goroutine waits for itself")
	}
}
