package localpool

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// pad fills the catalog to a size, by listing snapshots of a volume that is not opened afterwards.
func (s *server) pad(volume string, size int) {
	require.NoError(s.t, s.pool.log.change(s.t.Context(), func(r *record) error {
		v := *r.Catalog.Find("tank", volume)
		r.Catalog.Volumes[v.ID], v.Snapshots = &v, slices.Clone(v.Snapshots)
		for e := new(encoder); ; {
			text, _, err := e.encode(r)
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

func TestFullCatalogKeepsRoomForDeleting(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		t := s.t
		require.NoError(t, s.volumes().Create("web", 16*mib))
		s.create("other", mib, 1)
		s.pad("other", growLimit+1000)
		d, err := s.volumes().Volume("web")
		require.NoError(t, err)
		err = block.WriteAt(d, slices.Repeat([]byte{1}, 12*mib), 0)
		require.ErrorIs(t, err, block.ErrNoSpace)
		require.NoError(t, d.Close())
		used, limit := s.pool.CatalogUsage()
		require.Greater(t, used, limit)

		require.NoError(t, s.volumes().MoveToTrash("other"))
		used, _ = s.pool.CatalogUsage()
		require.Less(t, used, limit/10, "the trash does not count")
		d, err = s.volumes().Volume("web")
		require.NoError(t, err)
		require.NoError(t, block.WriteAt(d, slices.Repeat([]byte{1}, 12*mib), 0))
		require.NoError(t, d.Close())
	})
}

func TestAdmittedCheckpointGetsItsSnapshots(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		s.create("web", mib, 1)
		s.create("other", mib, 1)
		require.NoError(s.t, s.volumes().Keep("checkpoint", mib, func(block.Disk) error {
			s.pad("other", createLimit+100) // as if the checkpoint's volume had crossed the limit
			return s.snapshot("last")
		}))
		require.ErrorContains(s.t, s.snapshot("more"), "has no room")
	})
}

func TestCatalogThatCompressesWellStaysReadable(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		s.create("other", mib, 1)
		inflate := func(size int) error {
			return s.pool.log.change(s.t.Context(), func(r *record) error {
				v := *r.Catalog.Find("tank", "other")
				r.Catalog.Volumes[v.ID], v.Snapshots = &v, []catalog.Snapshot{{Name: strings.Repeat("x", size)}}
				return nil
			})
		}
		require.ErrorContains(s.t, inflate(maxInflated), "has no room")
		require.NoError(s.t, inflate(maxInflated*3/4))
		require.ErrorContains(s.t, s.volumes().Create("new", mib), "has no room")
		require.NoError(s.t, inflate(1))
	})
}

// TestCapacityOfTheCatalog keeps the manual's figures true. It copies the record of a real volume with two copies.
func TestCapacityOfTheCatalog(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.create("web", mib, 1)
		for _, x := range []struct{ volumes, runs, snapshots int }{{4000, 1, 0}, {1000, 4, 10}} {
			r := s.pool.log.latest()
			model := r.Catalog.Find("tank", "web")
			r.Catalog = r.Catalog.Snapshot()
			random := mathrand.New(mathrand.NewPCG(1, 1))
			for i := range x.volumes {
				v := *model
				v.ID, v.Name, v.Stamped.Volume = catalog.ID(random.Uint64()), fmt.Sprintf("app-server-%04d", i), random.Uint64()
				v.Used, v.Epoch, v.Legs = random.Uint64N(50<<10)*mib, random.Uint64N(100000), slices.Clone(v.Legs)
				for j := range v.Legs {
					lun := v.Legs[j].Runs[0].LUN
					v.Legs[j].Runs = nil
					for range x.runs {
						span := catalog.Span{First: random.Uint32N(1 << 15), Count: 1 + random.Uint32N(16)}
						v.Legs[j].Runs = append(v.Legs[j].Runs, catalog.Run{LUN: lun, Span: span})
					}
				}
				for day := range x.snapshots {
					v.Snapshots = append(v.Snapshots, catalog.Snapshot{Name: fmt.Sprintf("daily-2701%02d-0000", day), Size: v.Size, Used: random.Uint64N(50<<10) * mib})
				}
				r.Catalog.Volumes[v.ID] = &v
			}
			text, inflated, err := new(encoder).encode(&r)
			require.NoError(s.t, err)
			size := weigh(len(text), inflated)
			s.t.Logf("%+v: %d bytes, so %d such volumes fit", x, size, x.volumes*createLimit/size)
			require.Less(s.t, size, createLimit)
		}
	})
}
