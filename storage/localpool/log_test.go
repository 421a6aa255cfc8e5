package localpool

import (
	"bytes"
	"context"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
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
		var noise strings.Builder
		for noise.Len() < catalogSize {
			noise.WriteString(rand.Text())
		}
		err := s.pool.log.commit(s.t.Context(), func(r *record) error {
			r.Stable = map[catalog.ID]string{1: noise.String()}
			return nil
		})
		require.ErrorIs(s.t, err, catalog.ErrInvalid)
	})
}
