package nvmetcp

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/nvmetcp/memtarget"
)

const actRelease = 0

// Without a reservation the keys keep no evicted node out.
func TestRegistryNoticesThatOnlyItsKeyIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := newFake(t).registry(t, 1, 10)
		require.NoError(t, g.reserving(t.Context(), func(r reserver) error { return r.send(opRelease, actRelease, 10) }))
		time.Sleep(2 * defaultTimeouts.poll)
		require.Zero(t, g.State().Registered)
	})
}

func TestDiskWritesOnlyAsTheHolder(t *testing.T) {
	const writeExclusive = 1
	for name, c := range map[string]struct {
		change    func(own, other reserver) []error
		forgotten bool
	}{
		"released": {func(own, _ reserver) []error { return []error{own.send(opRelease, actRelease, 10)} }, true},
		"released beside another key": {func(own, other reserver) []error {
			return []error{other.register(0, 20), own.send(opRelease, actRelease, 10)}
		}, false},
		"held by another": {func(own, other reserver) []error {
			return []error{other.register(0, 20), own.send(opRelease, actRelease, 10), other.barrier(20)}
		}, false},
		"of another type": {func(own, _ reserver) []error {
			return []error{own.send(opRelease, actRelease, 10), own.send(opAcquire, writeExclusive<<8, 10, 0)}
		}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, lost := newFake(t, func(f *memtarget.Target) { f.Size = 64 << 10 }), make(chan error, 1)
			d, _ := a.disk(t, 1)
			e, _ := a.disk(t, 2)
			require.NoError(t, d.Fence(t.Context(), 10))
			d.OnFenced(func(err error) { lost <- err })
			require.NoError(t, d.exclusively(t.Context(), func(own reserver) error {
				other, err := e.reserver(t.Context(), nil)
				for _, err := range c.change(own, other) {
					require.NoError(t, err)
				}
				return err
			}))
			time.Sleep(2 * defaultTimeouts.poll)
			require.Len(t, lost, 1, name)
			require.Equal(t, c.forgotten, <-lost == errForgotten, name)
			done := begin(d, 1)
			time.Sleep(2 * defaultTimeouts.poll)
			if c.forgotten {
				require.Empty(t, done, "it waits for the next Fence")
			} else {
				require.ErrorIs(t, <-done, block.ErrFenced, name)
			}
			requireContent(t, e, 0)
		})
	}
}

// A path whose portal now leads to another namespace would have its reservation changed.
func TestSecondHostStaysOnTheNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := newFake(t).registry(t, 1, 10)
		g.mu.Lock()
		g.ns.info.WWN = "another"
		g.mu.Unlock()
		require.ErrorIs(t, g.reserving(t.Context(), func(r reserver) error {
			return r.asHost(r.markerHost(), func(reserver) error { return nil })
		}), errOtherNamespace)
	})
}
