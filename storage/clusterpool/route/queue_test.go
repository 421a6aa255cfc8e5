package route

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/catalog"
)

const testSector = 512

// scriptedLUN is a transport whose commands wait until the test answers them.
type scriptedLUN struct {
	transport
	mu       sync.Mutex
	commands []*block.Request
}

func (*scriptedLUN) Info() block.Info {
	return block.Info{Size: 1 << 30, Sector: testSector, Cache: true}
}

func (l *scriptedLUN) Submit(_ int, batch []*block.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commands = append(l.commands, batch...)
}

// noLog is a catalog that never changes.
type noLog struct{ catalog.Log }

func (noLog) State() (*catalog.State, <-chan struct{}) { return nil, nil }

// script is a queue with the ports of two volumes.
type script struct {
	*testing.T
	queue *queue
	lun   scriptedLUN
	a, b  *Port
}

func withQueue(t *testing.T, f func(s *script)) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{T: t, queue: &queue{log: noLog{}, events: new(wait.Signal), flushDue: make(chan struct{}, 1)}}
		s.queue.kept.account = budget.Fixed(MaxKept)
		s.queue.resume(&s.lun, 1)
		s.a, s.b = s.open(catalog.Route{}), s.open(catalog.Route{})
		f(s)
		s.requireInFlight()
	})
}

func (s *script) open(serves catalog.Route) *Port {
	return s.queue.open(func(*catalog.State) bool { return true }, serves)
}

// result gets the error of a call that runs in the background.
type result chan error

var errPending = errors.New("it has not ended")

func (r result) now() error {
	synctest.Wait()
	select {
	case err := <-r:
		return err
	default:
		return errPending
	}
}

func start(f func() error) result {
	r := make(result, 1)
	go func() { r <- f() }()
	synctest.Wait()
	return r
}

func flush(p *Port) result { return start(func() error { return block.Sync(p) }) }

func write(p *Port, sector uint64) result {
	return start(func() error { return block.WriteAt(p, make([]byte, testSector), sector*testSector) })
}

// requireInFlight compares the commands that the LUN has, the oldest first.
func (s *script) requireInFlight(want ...block.Op) {
	s.Helper()
	synctest.Wait()
	var have []block.Op
	for _, r := range s.lun.commands {
		have = append(have, r.Op)
	}
	require.Equal(s, want, have)
}

// answer ends the oldest command, which must be of a kind.
func (s *script) answer(op block.Op, err error) {
	s.Helper()
	synctest.Wait()
	require.NotEmpty(s, s.lun.commands)
	r := s.lun.commands[0]
	require.Equal(s, op, r.Op)
	s.lun.commands = slices.Delete(s.lun.commands, 0, 1)
	r.Finish(err, false)
	synctest.Wait()
}

// cache leaves a write of a port in the LUN's cache.
func (s *script) cache(p *Port) {
	s.Helper()
	written := write(p, 0)
	s.answer(block.Write, nil)
	require.NoError(s, written.now())
}

// failFlush has the LUN fail a flush of a port.
func (s *script) failFlush(p *Port) {
	s.Helper()
	flushed := flush(p)
	s.answer(block.Flush, block.ErrMedium)
	require.ErrorIs(s, flushed.now(), block.ErrMedium)
}

func TestWaitingFlushesShareTheNextCommand(t *testing.T) {
	withQueue(t, func(s *script) {
		first, second, third := flush(s.a), flush(s.a), flush(s.b)
		s.requireInFlight(block.Flush)
		s.answer(block.Flush, nil)
		require.NoError(s, first.now())
		require.ErrorIs(s, second.now(), errPending, "the command was sent before it")
		s.answer(block.Flush, nil)
		require.NoError(s, second.now())
		require.NoError(s, third.now())
	})
}

func TestRiderOfAFailedFlushIsRepeated(t *testing.T) {
	withQueue(t, func(s *script) {
		_, rider, last := flush(s.a), flush(s.a), flush(s.b)
		s.answer(block.Flush, nil)
		s.answer(block.Flush, block.ErrGone)
		require.ErrorIs(s, rider.now(), errPending)
		s.queue.resume(&s.lun, 2)
		s.answer(block.Flush, nil)
		s.answer(block.Flush, nil)
		require.NoError(s, rider.now())
		require.NoError(s, last.now())
	})
}

func TestFlushThatWaitedDuringALossFollowsTheReplay(t *testing.T) {
	withQueue(t, func(s *script) {
		s.cache(s.a)
		failed, flushed := flush(s.b), flush(s.a)
		s.answer(block.Flush, block.ErrMedium)
		require.ErrorIs(s, failed.now(), block.ErrMedium)
		s.answer(block.Flush, nil)
		require.ErrorIs(s, flushed.now(), errPending)
		s.answer(block.Write, nil)
		s.answer(block.Flush, nil)
		require.NoError(s, flushed.now())
		require.Empty(s, s.queue.kept.writes)
	})
}

func TestLostCacheIsHiddenFromTheUser(t *testing.T) {
	withQueue(t, func(s *script) {
		s.cache(s.a)
		flushed := flush(s.a)
		s.answer(block.Flush, block.ErrCacheLost)
		s.answer(block.Write, nil)
		s.answer(block.Flush, nil)
		require.NoError(s, flushed.now())
	})
}

// starveFlush has the LUN answer each flush with a loss, until the queue sends a stable replay. It has one write cached.
func (s *script) starveFlush(p *Port) result {
	s.Helper()
	flushed := flush(p)
	for range mostRepeats - 1 {
		s.answer(block.Flush, block.ErrCacheLost)
		require.False(s, s.lun.commands[0].FUA)
		s.answer(block.Write, nil)
	}
	s.answer(block.Flush, block.ErrCacheLost)
	require.True(s, s.lun.commands[0].FUA)
	return flushed
}

func TestFlushEndsAlthoughTheLUNKeepsLosingItsCache(t *testing.T) {
	withQueue(t, func(s *script) {
		s.cache(s.a)
		flushed := s.starveFlush(s.a)
		peer := s.open(catalog.Route{Node: "b"})
		other, forwarded, later := flush(s.b), flush(peer), write(s.b, 1)
		start(func() error { return block.ReadAt(s.a, make([]byte, testSector), 0) })
		require.ErrorIs(s, flushed.now(), errPending)

		s.answer(block.Write, nil)
		require.NoError(s, flushed.now())
		require.NoError(s, other.now())
		require.Empty(s, s.queue.kept.writes)
		require.ErrorIs(s, forwarded.now(), errPending, "the replay had none of its writes")
		require.ErrorIs(s, later.now(), errPending)

		s.answer(block.Read, nil)
		s.answer(block.Flush, nil)
		s.answer(block.Write, nil)
		s.answer(block.Read, nil) // again: the LUN may have answered it before the replay
	})
}

func TestStableReplayTakesWritesThatFollowedTheLoss(t *testing.T) {
	withQueue(t, func(s *script) {
		flushed := flush(s.a)
		for range mostRepeats - 1 {
			s.answer(block.Flush, block.ErrCacheLost)
		}
		s.queue.resume(&s.lun, 2)
		write(s.a, 0)
		slices.Reverse(s.lun.commands) // the write overtakes the flush
		s.answer(block.Write, nil)
		s.answer(block.Flush, nil)
		require.True(s, s.lun.commands[0].FUA)
		s.answer(block.Write, nil)
		require.NoError(s, flushed.now())
	})
}

func TestRefusedStableReplayKeepsItsWrite(t *testing.T) {
	withQueue(t, func(s *script) {
		s.cache(s.a)
		flushed := s.starveFlush(s.a)
		s.answer(block.Write, block.ErrNoSpace)
		require.ErrorIs(s, flushed.now(), block.ErrNoSpace)

		flushed = flush(s.a)
		s.answer(block.Write, nil)
		s.answer(block.Flush, nil)
		require.NoError(s, flushed.now())
	})
}

func TestLossDuringAReplayCausesAnother(t *testing.T) {
	withQueue(t, func(s *script) {
		s.cache(s.a)
		s.failFlush(s.a)
		flushed := flush(s.a)
		s.queue.resume(&s.lun, 2)
		s.answer(block.Write, nil)
		s.answer(block.Write, nil)
		s.answer(block.Flush, nil)
		require.NoError(s, flushed.now())
	})
}

func TestOnlyReadsPassAReplay(t *testing.T) {
	withQueue(t, func(s *script) {
		s.cache(s.a)
		s.failFlush(s.a)
		before := write(s.b, 1)
		s.answer(block.Write, nil)
		require.NoError(s, before.now(), "a write starts no replay")

		flush(s.a)
		flush(s.a)
		write(s.b, 2)
		start(func() error { return block.ReadAt(s.b, make([]byte, testSector), 0) })
		s.requireInFlight(block.Write, block.Read)
		require.EqualValues(s, 2*s.queue.kept.writes[0].buffer.Size(), s.queue.kept.used, "a replay needs no copy")
		s.answer(block.Write, nil)
		for _, op := range []block.Op{block.Read, block.Flush, block.Write, block.Flush} {
			s.answer(op, nil)
		}
	})
}

func TestRefusedReplayFailsOnlyTheFlushesOfItsVolume(t *testing.T) {
	withQueue(t, func(s *script) {
		s.cache(s.a)
		s.failFlush(s.a)
		own, other, later := flush(s.a), flush(s.b), write(s.a, 1)
		s.answer(block.Write, block.ErrNoSpace)
		require.ErrorIs(s, own.now(), block.ErrNoSpace)
		s.answer(block.Flush, nil)
		s.answer(block.Write, nil)
		require.NoError(s, other.now())
		require.NoError(s, later.now())

		own = flush(s.a)
		s.answer(block.Write, nil)
		s.answer(block.Flush, nil)
		require.NoError(s, own.now())
	})
}

// flushAfter is a flush whose completion submits another one.
type flushAfter struct {
	port   *Port
	second result
}

func (f *flushAfter) Complete(r *block.Request, _ bool) {
	if r.Priority {
		f.port.Submit(0, []*block.Request{{Op: block.Flush, Done: f}})
		return
	}
	f.second <- r.Err
}

func TestFlushThatComesAtTheEndOfARefusedReplayReplaysAgain(t *testing.T) {
	for _, stable := range []bool{false, true} {
		withQueue(t, func(s *script) {
			s.cache(s.a)
			if stable {
				s.starveFlush(s.a)
			} else {
				s.failFlush(s.a)
			}
			f := &flushAfter{s.a, make(result, 1)}
			s.a.Submit(0, []*block.Request{{Op: block.Flush, Priority: true, Done: f}})
			s.answer(block.Write, block.ErrNoSpace)
			s.answer(block.Write, block.ErrNoSpace)
			require.ErrorIs(s, f.second.now(), block.ErrNoSpace)
		})
	}
}

func TestReplayCountsOnlyTheLostWrites(t *testing.T) {
	withQueue(t, func(s *script) {
		s.cache(s.a)
		s.failFlush(s.a)
		write(s.b, 1)
		s.answer(block.Write, nil)
		flush(s.a)
		s.answer(block.Write, nil)
		require.Zero(s, s.queue.kept.lost)
		s.answer(block.Flush, nil)
	})
}

func TestOnlyAnsweredWritesOfOpenPortsAreKept(t *testing.T) {
	withQueue(t, func(s *script) {
		write(s.a, 0)
		s.answer(block.Write, block.ErrMedium)
		start(func() error {
			return block.Do(s.a, &block.Request{Op: block.Write, Length: testSector, Pieces: [][]byte{make([]byte, testSector)}, FUA: true})
		})
		s.answer(block.Write, nil)
		start(func() error { return block.Do(s.a, &block.Request{Op: block.WriteZeroes, Length: testSector}) })
		require.True(s, s.lun.commands[0].FUA, "nothing could repeat it")
		s.answer(block.WriteZeroes, nil)
		write(s.b, 0)
		require.NoError(s, s.b.Close())
		s.answer(block.Write, nil)
		require.Empty(s, s.queue.kept.writes)
		require.Zero(s, s.queue.kept.used)
	})
}

func TestRepeatedWriteIsKeptOnce(t *testing.T) {
	withQueue(t, func(s *script) {
		write(s.a, 0)
		s.answer(block.Write, block.ErrNotSent)
		s.queue.resume(&s.lun, 2)
		s.answer(block.Write, nil)
		require.Equal(s, s.queue.kept.writes[0].buffer.Size(), s.queue.kept.used)
	})
}

func TestReadsSeeKeptWritesThatTheLUNHasLost(t *testing.T) {
	withQueue(t, func(s *script) {
		want, got := bytes.Repeat([]byte{1}, testSector), make([]byte, testSector)
		start(func() error { return block.WriteAt(s.a, want, 0) })
		s.answer(block.Write, nil)
		for range 2 { // a read replaces nothing
			clear(got)
			read := start(func() error { return block.ReadAt(s.a, got, 0) })
			s.answer(block.Read, nil)
			require.NoError(s, read.now())
			require.Equal(s, want, got)
		}
	})
}

func TestPeersLearnOfALossOfTheirWrites(t *testing.T) {
	withQueue(t, func(s *script) {
		flushed, idle := s.open(catalog.Route{Node: "b"}), s.open(catalog.Route{Node: "c"})
		unflushed, informed := s.open(catalog.Route{Node: "d"}), s.open(catalog.Route{Node: "e"})
		s.cache(flushed)
		flush(s.a)
		s.answer(block.Flush, nil)
		start(func() error { return block.Do(idle, &block.Request{Op: block.Discard, Length: testSector}) })
		s.answer(block.Discard, nil)
		s.cache(unflushed)
		s.cache(informed)
		require.Empty(s, s.queue.kept.writes, "the peers keep their own")

		s.failFlush(informed)
		require.ErrorIs(s, flush(unflushed).now(), block.ErrGone)
		for _, p := range []*Port{flushed, idle, informed} {
			s.cache(p)
		}
	})
}

func TestSettleWaitsForFlightAndFlush(t *testing.T) {
	withQueue(t, func(s *script) {
		write(s.a, 0)
		s.a.Freeze()
		settled := start(func() error { return s.a.Settle(s.Context()) })
		require.ErrorIs(s, settled.now(), errPending)
		s.answer(block.Write, nil)
		require.ErrorIs(s, settled.now(), errPending)
		require.True(s, s.queue.needsFlush(false))
		flush(s.b)
		s.answer(block.Flush, nil)
		require.NoError(s, settled.now())
	})
}

func TestWhenTheQueueFlushesByItself(t *testing.T) {
	withQueue(t, func(s *script) {
		require.False(s, s.queue.needsFlush(true))
		s.cache(s.a)
		require.False(s, s.queue.needsFlush(false))
		require.True(s, s.queue.needsFlush(true))
		s.failFlush(s.a)
		require.True(s, s.queue.needsFlush(false))
	})
}
