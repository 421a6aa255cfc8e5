package localpool

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

// large is more than a disk holds.
const large = diskSize + 4*mib

func (s *server) fill(name string, b byte) error {
	d, err := s.volumes().Volume(name)
	require.NoError(s.t, err)
	for at := uint64(0); at < large && err == nil; at += mib {
		err = block.WriteAt(d, bytes.Repeat([]byte{b}, mib), at)
	}
	return errors.Join(err, d.Close())
}

func (s *server) requireFilled(name string, b byte) {
	s.t.Helper()
	d, err := s.volumes().Volume(name)
	require.NoError(s.t, err)
	data := make([]byte, large)
	require.NoError(s.t, errors.Join(block.ReadAt(d, data, 0), d.Close()))
	require.Equal(s.t, large, bytes.Count(data, []byte{b}))
}

func (s *server) requireDisjointCopies() {
	s.t.Helper()
	state := s.pool.Manager.State()
	require.Empty(s.t, state.Check("tank"))
	for _, v := range state.Volumes {
		for i, g := range v.Legs {
			require.False(s.t, slices.ContainsFunc(v.Legs[:i], func(o catalog.Leg) bool { return o.On(g.LUNs()...) }))
		}
	}
}

func TestVolumeOutgrowsItsDisks(t *testing.T) {
	onServer(t, 5, 2, 2, func(s *server) {
		t := s.t
		require.NoError(t, s.volumes().Create("web", large))
		require.ErrorIs(t, s.fill("web", 1), block.ErrNoSpace)
		s.add("nvme2")
		require.ErrorIs(t, s.fill("web", 1), block.ErrNoSpace, "two copies need two disks")
		s.add("nvme3")
		require.NoError(t, s.fill("web", 1))
		s.requireDisjointCopies()
		s.awaitWhole()

		// The lost copy is rebuilt on the rest of its own disks and on a new one.
		s.boot(1, 2, 3, 4)
		s.requireFilled("web", 1)
		s.add("nvme3")
		require.NoError(t, s.pool.Manager.RemoveLUN(t.Context(), "tank", "serial-0"))
		s.awaitWhole()
		s.requireDisjointCopies()
		s.boot(2, 3, 4)
		s.requireFilled("web", 1)
	})
}

func TestVolumeDoesNotGrowOntoAMissingDisk(t *testing.T) {
	onServer(t, 3, 1, 1, func(s *server) {
		require.NoError(s.t, s.volumes().Create("web", large))
		s.disks[2].load(make([]byte, 2*diskSize)) // the emptiest
		s.add("nvme1")
		s.add("nvme2")
		s.boot(0, 1)
		require.NoError(s.t, s.fill("web", 1))
		s.requireFilled("web", 1)
	})
}

func TestDiskIsReplacedWhileItAnswers(t *testing.T) {
	onServer(t, 3, 3, 2, func(s *server) {
		t, m := s.t, s.pool.Manager
		for i := range 3 {
			s.create(fmt.Sprint("v", i), mib, byte(1+i))
		}
		old, err := m.FindLUN("tank", "nvme0")
		require.NoError(t, err)
		require.NoError(t, m.Replace(t.Context(), old, s.disks[2].header().LUN))
		s.await(func() bool { return m.State().LUNs[old.ID] == nil })
		s.awaitWhole()
		require.ErrorIs(t, s.tryBoot(0, 0), ErrNoCatalog, "a disk that has left opens no pool")
		s.boot(0, 2)
		for i := range 3 {
			require.EqualValues(t, 1+i, s.mark(fmt.Sprint("v", i), 0))
		}
		require.ErrorIs(t, s.pool.Manager.AddLUN(t.Context(), "tank", clusterpool.NewLUN{Name: "nvme0", Local: true}), clusterpool.ErrForeign)
	})
}

// The copy on the old disk also holds the slabs of another, which its successor needs.
func TestDiskOfACopyOnTwoDisksIsReplaced(t *testing.T) {
	for _, dead := range []bool{true, false} {
		onServer(t, 5, 4, 2, func(s *server) {
			t := s.t
			require.NoError(t, s.volumes().Create("web", large))
			require.NoError(t, s.fill("web", 1))
			if dead {
				s.boot(1, 2, 3, 4)
			}
			s.add(fmt.Sprint("nvme", len(s.present())-1))
			m := s.pool.Manager
			old := m.State().LUNs[s.disks[0].header().LUN]
			replace := func() error { return m.Replace(t.Context(), old, s.disks[4].header().LUN) }
			if !dead {
				require.ErrorContains(t, replace(), "or fail nvme0 first")
				require.NoError(t, m.Fail(t.Context(), "tank", "nvme0"))
				s.await(func() bool { return m.State().Find("tank", "web").Count(catalog.Stale) == 1 })
			}
			require.NoError(t, replace())
			s.awaitWhole()
			s.requireDisjointCopies()
			s.boot(2, 3, 4)
			s.requireFilled("web", 1)
		})
	}
}
