package localpool

import (
	"bytes"
	"context"
	"crypto/rand"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/faulty"
)

func TestAChangeCountsOnlyOnceItIsStored(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		t, l := s.t, &s.pool.log
		edit := func(r *record) error {
			r.Adoptions++
			return nil
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, l.commit(ended, edit), context.Canceled)
		require.ErrorIs(t, l.change(t.Context(), func(r *record) error {
			r.Adoptions++
			return catalog.ErrInvalid
		}), catalog.ErrInvalid)

		s.disks[0].Fail(block.ErrMedium)
		done := make(chan error)
		go func() { done <- l.change(t.Context(), edit) }()
		time.Sleep(3 * retryPause / 2)
		require.Zero(t, l.latest().Adoptions)
		s.disks[0].Fail(nil)
		require.NoError(t, <-done)
		require.EqualValues(t, 1, l.latest().Adoptions)

		s.shutDown()
		require.ErrorIs(t, l.commit(t.Context(), edit), errClosed)
	})
}

// The catalog would be left on no disk.
func TestTheOnlyDiskThatAnswersIsNotRemoved(t *testing.T) {
	onServer(t, 2, 2, 1, func(s *server) {
		s.boot(0)
		require.ErrorContains(s.t, s.pool.log.Propose(s.t.Context(), &catalog.Change{RemoveLUN: s.disks[0].header().LUN}), "the only disk")
	})
}

func TestARemovedDiskDoesNotRivalItsPool(t *testing.T) {
	onServer(t, 2, 2, 1, func(s *server) {
		s.boot(0)
		require.NoError(s.t, s.pool.log.Propose(s.t.Context(), &catalog.Change{RemoveLUN: s.disks[1].header().LUN}))
		s.boot(1)
		s.shutDown()
		untouched := bytes.Clone(s.disks[1].data)
		s.boot(0, 1)
		require.Equal(s.t, []string{"nvme0"}, s.names())
		require.True(s.t, bytes.Equal(untouched, s.disks[1].data))
	})
}

func TestTheNodeLearnsOfEachBranchOnce(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.shutDown()
		s.plug(0)
		var branches []uint64
		env := s.env()
		env.Branched = func(p *Pool) { branches = append(branches, p.Branch()) }
		var err error
		s.pool, err = Open(env, "tank", s.id, 0)
		require.NoError(s.t, err)
		require.NoError(s.t, s.pool.log.change(s.t.Context(), func(*record) error { return nil }))
		require.Equal(s.t, []uint64{s.pool.Branch()}, branches)
	})
}

func TestTheLogAdaptsChangesToItsDisks(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.boot(1)
		t, l := s.t, &s.pool.log
		r := l.latest()
		r.Catalog = r.Catalog.Snapshot()
		grant := &catalog.Grant{}
		require.Error(t, l.apply(&r, &catalog.Change{Update: &catalog.Update{Grant: grant}}), "it has no volume")
		require.Equal(t, []catalog.ID{s.disks[0].header().LUN}, grant.Avoid)
		require.Error(t, l.apply(&r, &catalog.Change{AddLUN: &catalog.AddLUN{LUN: catalog.LUN{ID: 77, Name: "nvme0"}}}), "it has no pool")
		require.Equal(t, "serial-1", r.Catalog.LUNs[s.disks[1].header().LUN].Name, "the new disk has its name")

		s.requireUntouched(1, func() {
			require.NoError(t, l.Propose(t.Context(), &catalog.Change{Enroll: true}))
			require.Error(t, l.Propose(t.Context(), &catalog.Change{SizeLUN: &catalog.SizeLUN{LUN: 77}}))
		})
	})
}

func TestACatalogThatDoesNotFitIsRefusedAtOnce(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		require.ErrorIs(s.t, s.pool.log.commit(s.t.Context(), overfill), catalog.ErrInvalid)
	})
}

// overfill is an edit that makes the record too large.
func overfill(r *record) error {
	var noise strings.Builder
	for noise.Len() < catalogSize {
		noise.WriteString(rand.Text())
	}
	r.Stable = map[catalog.ID]string{1: noise.String()}
	return nil
}

func countUp(r *record) error {
	r.Adoptions++
	return nil
}

// startChange begins a change, and returns when that waits.
func (s *server) startChange(limit time.Duration, edit func(*record) error) <-chan error {
	done := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(s.t.Context(), limit)
		defer cancel()
		done <- s.pool.log.change(ctx, edit)
	}()
	synctest.Wait()
	return done
}

func TestOnlyASlowDiskMayOutlastTheDeadline(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		t, disk := s.t, s.disks[0]
		disk.Hold(faulty.All)
		stored, queued := s.startChange(time.Second, countUp), s.startChange(time.Second, countUp)
		time.Sleep(8 * time.Second)
		disk.Release()
		require.NoError(t, <-stored)
		require.NoError(t, <-queued)

		disk.Fail(block.ErrMedium)
		began := time.Now()
		require.Error(t, <-s.startChange(time.Second, countUp))
		require.Equal(t, time.Second, time.Since(began))
		disk.Fail(nil)

		disk.Hold(faulty.All)
		stored, queued = s.startChange(time.Second, countUp), s.startChange(time.Second, countUp)
		require.ErrorIs(t, <-stored, context.DeadlineExceeded)
		require.ErrorIs(t, <-queued, context.DeadlineExceeded)
		synctest.Wait()
		disk.Release()
		synctest.Wait()
		require.EqualValues(t, 3, s.pool.log.latest().Adoptions, "the one that had not begun is dropped")
	})
}

func TestWaitingChangesShareASave(t *testing.T) {
	refused := func(r *record) error {
		r.Adoptions += 1000
		return catalog.ErrInvalid
	}
	for name, odd := range map[string]func(*record) error{"one is refused": refused, "one does not fit": overfill} {
		t.Run(name, func(t *testing.T) {
			onServer(t, 1, 1, 1, func(s *server) {
				const changes = 20
				disk := s.disks[0]
				time.Sleep(time.Minute) // until the pool is idle
				flushes := func() uint64 { return disk.Count(block.Flush).Requests }
				idle := flushes()
				require.NoError(t, <-s.startChange(time.Minute, func(*record) error { return nil }))
				perSave := flushes() - idle
				disk.Hold(faulty.All)
				var results []<-chan error
				for range changes / 2 {
					results = append(results, s.startChange(time.Minute, countUp))
				}
				failed := s.startChange(time.Minute, odd)
				for range changes / 2 {
					results = append(results, s.startChange(time.Minute, countUp))
				}
				disk.Release()
				for _, result := range results {
					require.NoError(t, <-result)
				}
				require.ErrorIs(t, <-failed, catalog.ErrInvalid)
				if name == "one is refused" {
					require.Equal(t, 3*perSave, flushes()-idle)
				}
				s.boot(0)
				require.EqualValues(t, changes, s.pool.log.latest().Adoptions)
			})
		})
	}
}
