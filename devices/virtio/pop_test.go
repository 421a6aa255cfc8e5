package virtio_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/memory"
)

// TestFullQueueIsRefilledAtOnce: a driver on another CPU may use a descriptor again before the
// Push that gave it back has returned.
func TestFullQueueIsRefilledAtOnce(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features)
		q, data := r.Queues[0], buffers(r.Room(8))
		r.echo.slow = true
		for range q.Size() {
			q.Add(data, nil)
		}
		q.Kick()
		held := r.echo.take()
		require.Len(t, held, q.Size())
		q.WantInterrupt()
		r.OnInterrupt = func() {
			r.OnInterrupt = nil
			_, _, ok := q.Used()
			require.True(t, ok)
			q.Add(data, nil)
			notified := make(chan struct{})
			go func() {
				defer close(notified)
				q.Notify()
			}()
			select {
			case <-notified:
			case <-time.After(5 * time.Second):
				t.Error("the device has failed, and waits to signal that")
			}
		}
		r.echo.answer(held[0], false)
		require.Empty(t, r.Logged())
		require.Len(t, r.echo.take(), 1)
	})
}

// TestHostileTablesInUsedChains: a chain that has its lists, and a frame that is cached, spare a
// table no check.
func TestHostileTablesInUsedChains(t *testing.T) {
	for _, c := range hostileDrivers {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, virtio.FeaturePacked)
			q, b := r.Queues[0], r.Room(8)
			eight := buffers(b, b, b, b, b, b, b, b)
			for _, lists := range [][2][]virtio.Buffer{{eight, nil}, {nil, eight}} {
				q.Add(lists[0], lists[1])
				q.Notify()
				q.Used()
			}
			c.do(r, q)
			q.Notify()
			r.mustBeBroken(t, c.says)
		})
	}
}

// TestDiscardedTableIsNotCached: its frame may be somebody else's.
func TestDiscardedTableIsNotCached(t *testing.T) {
	r := newRig(t, virtio.FeaturePacked)
	const at = memory.GPA(12 << 20)
	q := r.Queues[0]
	for _, text := range []string{"first", "other"} {
		in := r.Room(len(text))
		table := r.table(row{uint64(r.Put([]byte(text)).GPA), 5, 0, 0}, row{uint64(in.GPA), 5, write, 0})
		require.NoError(t, r.WriteAt(r.Get(table), at))
		q.Offer(0, virtio.Buffer{GPA: at, Len: table.Len}, indirect)
		q.Notify()
		require.Equal(t, text, string(r.Get(in)))
		require.NoError(t, r.Discard(at, 2<<20))
		require.NoError(t, r.WriteAt(r.Get(table), at+2<<20)) // takes the frame
	}
}
