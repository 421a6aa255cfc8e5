package nucleus

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"gvisor.dev/gvisor/pkg/abi/linux"
)

// fakeLocks has m.locks of some threads, and the word of a futex.
var fakeLocks struct {
	held  [4]int32
	futex uint32
}

// withLocks gives a thread the nth count of fakeLocks.
func withLocks(th *Thread, n int, held int32) *Thread {
	fakeLocks.held[n] = held
	th.fsBase = uint64(uintptr(unsafe.Pointer(&fakeLocks.held[n])) - collector.locks)
	return th
}

func futexCall(th *Thread, op, value uint64) *Thread {
	r := &th.Regs
	r.RDI = uint64(uintptr(unsafe.Pointer(&fakeLocks.futex)))
	r.RSI, r.RDX, r.R10 = op, value, 0
	return sysFutex(th)
}

func TestHolderOfARuntimeLockInheritsPriority(t *testing.T) {
	was := collector
	defer func() { collector = was }()
	collector.locks = 8
	c, first := backgroundCPU(t, 1)
	holder, later := withLocks(mustThread(t), 0, 1), mustThread(t)
	holder.background, later.background = 1, 1
	pushBackground(withLocks(first, 1, 0))
	pushBackground(holder)
	c.reservedAt = 1 << 62 // no reserved turn is due

	waiter := c.dispatch(withLocks(mustThread(t), 2, 1))
	require.Same(t, holder, futexCall(waiter, linux.FUTEX_WAIT, 0), "it overtakes the queue")
	require.Equal(t, turnOrdinary, c.turn)
	require.False(t, holder.inBackground())

	require.Same(t, waiter, c.leave(futexCall(holder, linux.FUTEX_WAKE, 1)))
	pushBackground(later)
	for _, want := range []*Thread{first, holder, later, nil} {
		require.Same(t, want, popBackground(turnOrdinary))
	}
	require.Zero(t, background.waiting.Load()|background.lockWaiters.Load())
}

func TestOnlyOrdinaryWaitersForALockLendPriority(t *testing.T) {
	was := collector
	defer func() { collector = was }()
	collector.locks = 8
	_, marked := backgroundCPU(t, 1)
	require.False(t, withLocks(marked, 0, 1).beginLockWait())
	require.False(t, withLocks(mustThread(t), 1, 0).beginLockWait(), "it sleeps for want of work")
	require.True(t, marked.inBackground())
}
