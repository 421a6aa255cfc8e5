package watchdog

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// watched is a timer that notes the longest time without food.
type watched struct {
	timer
	last, longest atomic.Int64
}

func (w *watched) feed() {
	now := time.Now().UnixNano()
	w.longest.Store(max(w.longest.Load(), now-w.last.Swap(now)))
}

// fakeNode answers after a while, a CPU each, or not at all.
type fakeNode struct {
	served [3]atomic.Uint64
	late   [3]atomic.Int64 // <0: it stands still
}

func (n *fakeNode) proof() Proof {
	return Proof{
		CPUs: len(n.served), Served: func(i int) uint64 { return n.served[i].Load() },
		Ask: func() {
			for i := range n.served {
				if late := n.late[i].Load(); late >= 0 {
					time.AfterFunc(time.Duration(late), func() { n.served[i].Add(1) })
				}
			}
		},
	}
}

func TestGuard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, n := &watched{}, &fakeNode{}
		w.last.Store(time.Now().UnixNano())
		var said []string
		const limit = time.Minute
		ctx, end := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			(&Watchdog{timer: w}).Guard(ctx, limit, n.proof(), func(s string) { said = append(said, s) })
		}()
		defer func() {
			end()
			<-done
		}()
		hungry := func() time.Duration { return time.Duration(time.Now().UnixNano() - w.last.Load()) }
		time.Sleep(time.Hour)
		require.Less(t, w.longest.Load(), int64(limit/4))
		synctest.Wait()
		require.Empty(t, said)

		n.late[1].Store(int64(30 * time.Second)) // a slow one
		time.Sleep(time.Hour)
		require.Less(t, w.longest.Load(), int64(limit), "it is never reset")
		synctest.Wait()
		require.Contains(t, said[0], "CPUs [1] have served no interrupt for 20s; if that lasts, the watchdog resets this machine")
		require.Contains(t, said[1], "all CPUs serve interrupts again, after 3")
		n.late[1].Store(0)
		time.Sleep(2 * limit)

		n.late[2].Store(-1)
		time.Sleep(time.Hour)
		require.Greater(t, hungry(), 59*time.Minute)
		n.late[2].Store(0)
		time.Sleep(limit)
		require.Less(t, hungry(), limit)
	})
}
