package net

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/nicio"
	"ringo/network/ether"
	"ringo/network/nettest"
)

func TestHowManyPairs(t *testing.T) {
	const mq, rss = offloads | fCtrlVQ | fMQ, offloads | fCtrlVQ | fRSS
	for name, x := range map[string]struct {
		features uint64
		vectors  int
		refuses  []byte
		pairs    int
		hashes   bool
	}{
		"no control queue": {offloads, 8, nil, 1, false},
		"MQ":               {mq, 8, nil, 4, false},
		"RSS":              {rss, 8, nil, 4, true},
		"both":             {mq | rss, 8, nil, 4, true},
		"few vectors":      {mq | rss, 3, nil, 3, true},
		"a line":           {mq | rss, 0, nil, 1, false},
		"RSS is refused":   {mq | rss, 8, []byte{1}, 4, false},
		"both are refused": {mq | rss, 8, []byte{0, 1}, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func() *fake {
				f := newFake(x.features, x.vectors)
				f.refuses = x.refuses
				return f
			}, func(t *testing.T, f *fake, c *nicio.Card) {
				for range 2 {
					require.Len(t, c.Queues(), x.pairs)
					require.Equal(t, x.pairs, f.pairs)
					require.Equal(t, x.hashes, f.table != nil)
					to := &nettest.Sink{}
					c.Connect(to)
					for pair := range x.pairs {
						require.True(t, f.arrive(pair, nil, raw(pair, 99)))
						synctest.Wait()
						require.Len(t, to.Take(), 1)
					}
					f.pairs, f.table = 1, nil // a reset forgets them
					f.m.Mem.Stray()
					time.Sleep(1500 * time.Millisecond)
					synctest.Wait()
				}
				require.Equal(t, 2, c.Resets())
			})
		})
	}
}

func TestFlowsAreSpreadAndStayInOrder(t *testing.T) {
	const flows, each = 200, 3
	with(t, offloads|fCtrlVQ|fMQ|fRSS, func(t *testing.T, f *fake, c *nicio.Card) {
		var batch []ether.Frame
		for i := range flows * each {
			batch = append(batch, nettest.Flow{Port: uint16(i % flows), IPv6: i%2 == 0}.Frame([]byte{byte(i / flows)}, 1400))
		}
		f.Counts()
		require.Equal(t, len(batch), c.Send(batch))
		require.Equal(t, 4, f.Counts().Notifications)
		want := make([]ether.QueueStats, 4)
		pairs, payloads := map[string]int{}, map[string][]byte{}
		for i, sent := range f.sent {
			flow := string(sent[:len(sent)-1])
			if pair, known := pairs[flow]; known {
				require.Equal(t, pair, f.by[i])
			}
			pairs[flow], payloads[flow] = f.by[i], append(payloads[flow], sent[len(sent)-1])
			want[f.by[i]].Sent++
		}
		require.Len(t, payloads, flows)
		for _, p := range payloads {
			require.Equal(t, []byte{0, 1, 2}, p)
		}

		for _, frame := range batch[:flows] {
			data := slices.Concat(frame.Pieces...)
			require.True(t, f.arrive(f.pairOf(data), nil, data))
			want[f.pairOf(data)].Received++
		}
		synctest.Wait()
		require.Equal(t, want, c.Queues())
		require.Equal(t, []uint16{0, 1, 2, 3}, slices.Compact(slices.Sorted(slices.Values(f.table))))
		for _, q := range want {
			require.NotZero(t, q.Sent)
		}
	})
}

// TestEachQueueHasItsInterrupt: frames come by three queues while the receiver of the fourth's
// does not return.
func TestEachQueueHasItsInterrupt(t *testing.T) {
	with(t, offloads|fCtrlVQ|fMQ, func(t *testing.T, f *fake, c *nicio.Card) {
		var held sync.WaitGroup
		held.Add(1)
		defer held.Done()
		c.Connect(port(func(batch []ether.Frame) {
			if batch[0].Pieces[0][14] == 0 {
				held.Wait()
			}
		}))
		for i := range 40 {
			require.True(t, f.arrive(i%4, nil, raw(i%4, 99)))
			synctest.Wait()
		}
		require.Equal(t, []ether.QueueStats{{Received: 1}, {Received: 10}, {Received: 10}, {Received: 10}}, c.Queues())
	})
}
