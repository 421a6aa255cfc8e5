package lun

import (
	"bytes"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/nfs/proto"
)

const roundTrip, stableTime = 500 * time.Microsecond, 5 * time.Millisecond

func writeStable(d block.Disk, p []byte, offset uint64) error {
	return block.Do(d, &block.Request{Op: block.Write, Offset: offset, Length: uint64(len(p)), Pieces: [][]byte{p}, FUA: true})
}

func filled(b byte) []byte { return bytes.Repeat([]byte{b}, physical) }

// requireBlocks compares the first blocks of a disk with their fills.
func requireBlocks(t *testing.T, d block.Disk, fills ...byte) {
	t.Helper()
	for i, want := range fills {
		got := make([]byte, physical)
		require.NoError(t, block.ReadAt(d, got, uint64(i)*physical))
		require.True(t, bytes.Equal(filled(want), got), "block %d has %d, not %d", i, got[0], want)
	}
}

func timeOf(t *testing.T, f func() error) time.Duration {
	began := time.Now()
	require.NoError(t, f())
	return time.Since(began)
}

func TestWhatSurvivesTheLossOfTheCache(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		r, other := n.open(1), n.open(2)
		require.True(t, r.Info().Cache)
		require.NoError(t, block.WriteAt(r, bytes.Repeat(filled(1), 5), 0))
		require.NoError(t, block.Sync(other), "it has written nothing itself")
		require.NoError(t, block.WriteAt(r, filled(2), physical))
		require.NoError(t, writeStable(r, filled(3), 2*physical))
		require.NoError(t, block.Do(r, &block.Request{Op: block.WriteZeroes, Offset: 3 * physical, Length: physical}))
		require.NoError(t, block.Do(r, &block.Request{Op: block.WriteZeroes, Offset: 4 * physical, Length: physical, FUA: true}))
		requireBlocks(t, other, 1, 2, 3, 0, 0)
		n.LoseCache()
		requireBlocks(t, other, 1, 1, 3, 1, 0)
	})
}

func TestAWriteDuringAFlushStaysInTheCache(t *testing.T) {
	withNAS(t, options{StableTime: stableTime}, func(t *testing.T, n nas) {
		r := n.open(1)
		require.NoError(t, block.WriteAt(r, filled(1), 0))
		time.AfterFunc(stableTime/2, func() { assert.NoError(t, block.WriteAt(r, filled(2), 0)) })
		require.NoError(t, block.Sync(r))
		n.LoseCache()
		requireBlocks(t, r, 1)
	})
}

func TestANewVerifierFailsOneFlush(t *testing.T) {
	seenFirstBy := map[string]func(*Registry) error{
		"the flush":      func(*Registry) error { return nil },
		"a write":        func(r *Registry) error { return block.WriteAt(r, filled(2), physical) },
		"a stable write": func(r *Registry) error { return writeStable(r, filled(2), physical) },
		"zeroes":         func(r *Registry) error { return block.Do(r, &block.Request{Op: block.WriteZeroes, Length: physical}) },
	}
	for name, request := range seenFirstBy {
		t.Run(name, func(t *testing.T) {
			withNAS(t, options{}, func(t *testing.T, n nas) {
				r := n.open(1)
				require.NoError(t, block.WriteAt(r, filled(1), 0))
				n.LoseCache()
				require.NoError(t, request(r))
				require.ErrorIs(t, block.Sync(r), block.ErrCacheLost)
				synctest.Wait()
				require.Equal(t, block.RegistryState{Up: 1, Registered: 1}, r.State())
				require.NoError(t, block.Sync(r))
			})
		})
	}
}

// The answer to the flush has the old verifier, and is overtaken by one with the new verifier.
func TestNoFlushSucceedsAfterALoss(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		r := n.open(1)
		require.NoError(t, block.WriteAt(r, filled(1), 0))
		n.Set(func(o *options) { o.RoundTrip = 200 * time.Millisecond })
		time.AfterFunc(150*time.Millisecond, func() {
			n.Set(func(o *options) { o.RoundTrip = 0 })
			n.LoseCache()
			assert.NoError(t, block.WriteAt(r, filled(2), 0))
		})
		require.ErrorIs(t, block.Sync(r), block.ErrCacheLost)
	})
}

func TestErrorsOfAFlush(t *testing.T) {
	for status, want := range map[proto.Status]error{proto.ErrNoSpace: block.ErrNoSpace, proto.ErrQuota: block.ErrNoSpace, proto.ErrIO: block.ErrMedium} {
		withNAS(t, options{}, func(t *testing.T, n nas) {
			r := n.open(1)
			n.fail(opCommit, 1, status)
			require.ErrorIs(t, block.Sync(r), want)
		})
	}
}

func TestAFlushIsFencedLikeAWrite(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		victim, r := n.open(1), n.open(2)
		synctest.Wait() // the victim's next poll is a second away
		require.NoError(t, r.Evict(t.Context(), 1))
		require.ErrorIs(t, block.Sync(victim), block.ErrFenced)
	})
}

func TestWhatRequestsWaitFor(t *testing.T) {
	withNAS(t, options{Transfer: 64 << 10, RoundTrip: roundTrip, StableTime: stableTime}, func(t *testing.T, n nas) {
		r, data := n.open(1), make([]byte, 1<<20)
		require.Equal(t, roundTrip, timeOf(t, func() error { return block.WriteAt(r, data, 0) }))
		require.Equal(t, roundTrip, timeOf(t, func() error { return block.ReadAt(r, data, 0) }))
		require.Equal(t, roundTrip+stableTime, timeOf(t, func() error { return writeStable(r, data, 0) }))

		began := time.Now()
		var flushes sync.WaitGroup
		for range 4 {
			flushes.Go(func() { assert.NoError(t, block.Sync(r)) })
			time.Sleep(time.Millisecond)
		}
		flushes.Wait()
		require.Equal(t, roundTrip+2*stableTime, time.Since(began), "the later three share the second round")
	})
}

func TestARequestWithMorePartsThanMayFly(t *testing.T) {
	withNAS(t, options{Transfer: 4096, Short: true}, func(t *testing.T, n nas) {
		r, data := n.open(1), make([]byte, 3*maxParts*4096+sector)
		for i := range data {
			data[i] = byte(i % 251)
		}
		require.NoError(t, block.WriteAt(r, data, sector))
		got := make([]byte, len(data))
		require.NoError(t, block.ReadAt(r, got, sector))
		require.True(t, bytes.Equal(data, got))
	})
}

func TestTheResultOfSeveralParts(t *testing.T) {
	withNAS(t, options{Transfer: 4096}, func(t *testing.T, n nas) {
		r, data := n.open(1), make([]byte, 2*4096)
		n.fail(opWrite, 2, proto.ErrIO)
		n.StallWrite()
		time.AfterFunc(time.Second, n.FinishWrite)
		began := time.Now()
		require.ErrorIs(t, block.WriteAt(r, data, 0), block.ErrMedium)
		require.Equal(t, time.Second, time.Since(began), "a failed request waits for its other parts")

		n.fail(opWrite, 2, proto.ErrIO)
		n.StallWrite()
		time.AfterFunc(time.Second, r.Disconnect)
		require.ErrorIs(t, block.WriteAt(r, data, 0), block.ErrUnanswered, "a part may still land")
	})
}

// The last part waits for a slot, so it is sent when all others have succeeded.
func TestARequestThatIsHalfDoneWasSent(t *testing.T) {
	withNAS(t, options{Transfer: 4096, TargetSlots: 1}, func(t *testing.T, n nas) {
		r := n.open(1)
		require.NoError(t, block.Sync(r))
		n.fail(opWrite, 2, proto.ErrStale)
		require.ErrorIs(t, block.WriteAt(r, make([]byte, 2*4096), 0), block.ErrUnanswered)
	})
}

// A full ZFS takes no new name, so a node without its registration could not even read there.
func TestAShareTooFullForAnotherRegistration(t *testing.T) {
	withNAS(t, options{Capacity: 4 * physical, CopyOnWrite: true}, func(t *testing.T, n nas) {
		r := n.open(1)
		require.NoError(t, block.WriteAt(r, bytes.Repeat(filled(1), 4), 0))
		require.ErrorIs(t, block.WriteAt(r, filled(2), 4*physical), block.ErrNoSpace) // changes the verifier
		require.ErrorIs(t, block.Sync(r), block.ErrCacheLost)
		synctest.Wait()
		require.Equal(t, block.RegistryState{Up: 1, Registered: 1}, r.State())
		require.NoError(t, block.Sync(r), "the loss is reported once")
	})
}
