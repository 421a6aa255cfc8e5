package localpool

import (
	"crypto/rand"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// pad fills the catalog to a size, by listing snapshots of a volume that is not opened afterwards.
func (s *server) pad(volume string, size int) {
	require.NoError(s.t, s.pool.log.change(s.t.Context(), func(r *record) error {
		v := *r.Catalog.Find("tank", volume)
		r.Catalog.Volumes[v.ID], v.Snapshots = &v, slices.Clone(v.Snapshots)
		for e := new(encoder); ; {
			text, err := e.encode(r)
			if err != nil || len(text) >= size {
				return err
			}
			for range (size-len(text))/24 + 1 {
				v.Snapshots = append(v.Snapshots, catalog.Snapshot{Name: rand.Text()})
			}
		}
	}))
}

func (s *server) snapshot(name string) error {
	c, err := s.volumes().Capture(pool.Pair{Volume: "web", Snapshot: "web@" + name})
	if err != nil {
		return err
	}
	return c.Commit()
}

func TestFullCatalogTakesNoSnapshotAndKeepsWorking(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		t := s.t
		s.create("web", mib, 1)
		s.create("other", mib, 1)
		require.NoError(t, s.snapshot("first"))
		s.pad("other", createLimit+1000)
		const full = "the catalog of pool tank has no room"
		require.ErrorContains(t, s.snapshot("second"), full)
		require.ErrorContains(t, s.volumes().Create("new", mib), full)

		s.boot(1)
		require.EqualValues(t, 2, s.mark("web", 2))
		require.NoError(t, s.volumes().Delete("web@first"))
		require.ErrorContains(t, s.snapshot("second"), full)
		s.boot(0, 1)
		s.await(func() bool { return s.pool.Manager.AvailableCopies(s.pool.Manager.State().Find("tank", "web")) == 2 })
		require.NoError(t, s.volumes().MoveToTrash("other"))
		require.NoError(t, s.snapshot("second"))
	})
}
