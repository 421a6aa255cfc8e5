package iscsi

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
)

// A registry fills the target's window, but for the slots of its own commands.
func TestDepthFollowsTheWindow(t *testing.T) {
	for _, c := range []struct{ window, length, want int }{
		{1, 512, 1}, {32, 512, 32}, {64, 512, 60}, {128, 512, 124}, {2048, 512, 512}, {2048, 64 << 10, 128},
	} {
		synctest.Test(t, func(t *testing.T) {
			var reads atomic.Int32
			_, config := newTarget(t, 1, func(f *memtarget.Target) { f.Window = uint32(c.window) }, misbehave(func(h *pdu.Header) memtarget.Fault {
				const read16 = 0x88
				if h.Op() != pdu.Command || h[32] != read16 {
					return memtarget.None
				}
				reads.Add(1)
				return memtarget.Lose
			}))
			r := joinNode(t, config, 1)
			synctest.Wait()
			done, data := make(answerTo, 600), [][]byte{make([]byte, c.length)}
			for range cap(done) {
				r.Submit(0, []*block.Request{{Length: uint64(c.length), Pieces: data, Done: done}})
			}
			synctest.Wait()
			require.EqualValues(t, c.want, reads.Load(), "%+v", c)
			if c.window >= scsi.Slots {
				began := time.Now()
				_, err := r.Fences(t.Context())
				require.NoError(t, err)
				require.Zero(t, time.Since(began), "a reservation command waits for no request")
			}
		})
	}
}

func TestDeepQueueIsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1, func(f *memtarget.Target) { f.Latency, f.Window = 20*time.Millisecond, 1024 })
		c.Dial, c.timeouts = (&proxy{dial: c.Dial}).Dial, scsi.Timeouts{}
		old, next := joinNode(t, c, 1), joinNode(t, c, 2)
		var late []answerTo
		for i := range 512 {
			late = append(late, startOn(old, block.Write, i, 1))
		}
		synctest.Wait()
		require.NoError(t, next.Evict(t.Context(), 1))
		for _, done := range late {
			require.Error(t, <-done)
		}
		got := make([]byte, 512*512)
		require.NoError(t, block.ReadAt(next, got, 0))
		require.Equal(t, len(got), bytes.Count(got, []byte{0}))
	})
}

func TestTgtDeepQueue(t *testing.T) {
	const depth = 600
	g, c := startTgt(t)
	require.NoError(t, g.Run("--op update --mode target --tid 1 --name MaxQueueCmd --value 512"))
	d := open(t, c)
	require.NoError(t, d.Fence(t.Context(), 1))
	var all []answerTo
	var want []byte
	for i := range depth {
		all, want = append(all, startOn(d, block.Write, i, byte(i))), append(want, sectorOf(byte(i))...)
	}
	for _, done := range all {
		require.NoError(t, <-done)
	}
	got := make([]byte, len(want))
	require.NoError(t, block.ReadAt(d, got, 0))
	require.True(t, bytes.Equal(want, got))
}

// The guest gets its memory back with the completion, even if the target answers too early.
func TestCommandOutlastsTheCopyOfItsData(t *testing.T) {
	s := newSession(new(link), nil)
	written := &command{active: true, write: true, cursor: cursor{pieces: [][]byte{sectorOf(1)}}}
	s.put(written, 512)
	s.batch++
	s.copying.Lock()
	s.release(&command{active: true}) // one of no batch does not wait
	released := make(chan struct{})
	go func() {
		s.release(written)
		close(released)
	}()
	select {
	case <-released:
		t.Fatal("it has ended during the copy")
	case <-time.After(5 * time.Millisecond):
	}
	s.copying.Unlock()
	<-released
}

func TestAnswersThatArriveTogetherAreOneBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1)
		dial := c.Dial
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return disktest.Moderated{Conn: conn}, err
		}
		d := open(t, c)
		var guest disktest.Signals
		for range 16 {
			d.Submit(0, []*block.Request{{Length: 512, Pieces: [][]byte{make([]byte, 512)}, Done: &guest}})
		}
		time.Sleep(10 * time.Millisecond)
		requests, signals := guest.Count()
		require.Equal(t, 16, requests)
		require.LessOrEqual(t, signals, 2)
	})
}
