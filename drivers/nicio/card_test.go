package nicio

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

// loop is a queue that receives what it sends, when it is told of that.
type loop struct {
	memory    [2048]byte
	interrupt chan struct{}

	mu        sync.Mutex // protects what follows
	put, told int
	stopped   bool
	gone      uint64
}

func (l *loop) Attend(f func(link bool) bool) {
	for range l.interrupt {
		for f(false) {
		}
	}
}

func (l *loop) Receive(b *Batch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for ; l.told > 0 && !b.Full(); l.told-- {
		b.Add(l.memory[:], 0, 60)
		b.End()
	}
}

func (l *loop) Recycle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.told > 0
}

func (l *loop) Put(frames []ether.Frame) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := min(len(frames), 100-l.put)
	l.put += taken
	return taken
}

func (l *loop) Tell() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopped {
		return
	}
	l.gone, l.told, l.put = l.gone+uint64(l.put), l.told+l.put, 0
	select {
	case l.interrupt <- struct{}{}:
	default:
	}
}

func (l *loop) Progress() (uint64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.gone, l.put > 0
}

// loops is the Hardware.
type loops []*loop

func (loops) AttendLink(func()) {}
func (loops) Up() bool          { return true }
func (loops) Failed() bool      { return false }
func (loops) Restart() error    { return nil }
func (loops) Free()             {}

func (all loops) Silence() {
	for _, l := range all {
		close(l.interrupt)
	}
}

func newLoops(t *testing.T, n int) (loops, *Card) {
	var all loops
	var queues []Queue
	for range n {
		l := &loop{interrupt: make(chan struct{}, 1)}
		all, queues = append(all, l), append(queues, Queue{l, l})
	}
	c := New(all, queues, ether.MAC{}, ether.Features{MTU: 1500})
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return all, c
}

// byQueues returns a frame for each of these queues of a card with n.
func byQueues(n int, queues ...int) (batch []ether.Frame) {
	for _, q := range queues {
		batch = append(batch, ether.Frame{Pieces: [][]byte{make([]byte, 60)}, Len: 60, Flow: uint32(n + q)})
	}
	return batch
}

// counter is a port that says how many frames it gets.
type counter chan int

func (counter) Features() ether.Features { return ether.Features{MTU: 1500} }

func (c counter) Send(batch []ether.Frame) int {
	c <- len(batch)
	return len(batch)
}

// TestQueuesShareNoLock: flows go out and come in by the other queues while the locks of one
// queue, and the card's own, are held.
func TestQueuesShareNoLock(t *testing.T) {
	const n, rounds = 5, 200
	for held := range n {
		_, c := newLoops(t, n)
		to := make(counter)
		c.Connect(to)
		locks := []*sync.Mutex{&c.in[held].mu, &c.out[held].mu, &c.looking}
		for _, l := range locks {
			l.Lock()
		}
		want := make([]ether.QueueStats, n)
		for q := range n {
			if q == held {
				continue
			}
			want[q] = ether.QueueStats{Sent: rounds, Received: rounds}
			go func() {
				for range rounds {
					c.Send(byQueues(n, q))
				}
			}()
		}
		for got := 0; got < (n-1)*rounds; {
			got += <-to
		}
		require.Equal(t, want, c.Queues())
		for _, l := range locks {
			l.Unlock()
		}
	}
}

// TestOneQueueStops: Send ends at its first frame without room, those before it leave, and the
// card is reset though the other queue goes on.
func TestOneQueueStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, c := newLoops(t, 2)
		all[1].stopped, all[1].put = true, 99
		require.Equal(t, 3, c.Send(byQueues(2, 0, 1, 0, 1, 0)))
		synctest.Wait()
		require.Equal(t, []ether.QueueStats{{Sent: 2, Received: 2}, {Sent: 1}}, c.Queues())
		for range 11 {
			require.Equal(t, 1, c.Send(byQueues(2, 0)))
			time.Sleep(500 * time.Millisecond)
		}
		require.Equal(t, 1, c.Resets())
	})
}

func TestNothingIsAllocated(t *testing.T) {
	_, c := newLoops(t, 4)
	to := make(counter)
	c.Connect(to)
	batch := byQueues(4, 0, 1, 2, 3, 0, 1)
	batch[0].Flow = 0
	require.Zero(t, testing.AllocsPerRun(100, func() {
		for n := c.Send(batch); n > 0; {
			n -= <-to
		}
	}))
}
