package clusterpool_test

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
)

// currentHeaders reads the headers of the current legs of the volume v from their media.
func (b *bed) currentHeaders(s *catalog.State) (all []*slab.LegHeader) {
	v := s.Find("p", "v")
	for _, g := range v.Legs {
		if g.State != catalog.Current {
			continue
		}
		l := slab.NewLeg(s.Pools["p"], v.ID, g.Number)
		l.SetRuns(g.Runs, func(id catalog.ID) block.Disk { return b.luns[s.LUNs[id].String()].Inspect() })
		if h, err := l.ReadHeader(); assert.NoError(b, err) {
			all = append(all, h)
		}
	}
	return all
}

// The cluster may be lost after any entry, and an adoption goes by the headers.
func TestHeadersPrecedeTheCatalog(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		b.Cluster.Log.Observe(func(s *catalog.State, _ *catalog.Change) {
			if v := s.Find("p", "v"); v != nil && !v.Incomplete {
				for _, h := range b.currentHeaders(s) {
					assert.False(b, h.Incomplete)
					assert.GreaterOrEqual(b, len(h.Current), v.Count(catalog.Current))
				}
			}
		})
		d := b.create("a", "v")
		b.luns[y].SetPower(false)
		b.put(d, 0, 1)
		b.luns[y].SetPower(true)
		b.awaitCopies(2)
	})
}

// The stale leg may have a later header that calls it current, from a resync that was cut short.
func TestNewOwnerBesideAStaleLegBeginsAGeneration(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		b.luns[y].SetPower(false)
		b.put(d, 0, 1)
		b.failOver("b")
		require.Equal(b, b.volume("v").Epoch, b.currentHeaders(b.state())[0].Generation.Epoch)
	})
}

// A leg that the adoption has left out may have a later header of the old era.
func TestFirstOwnerAfterAnAdoptionWritesTheNewEra(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		require.NoError(b, b.create("a", "v").Close())
		next := b.adopt(x)
		next.open("n", "v")
		require.Equal(b, next.state().Pools["p"].Era, next.currentHeaders(next.state())[0].Generation.Era)
	})
}

func TestVolumeDoesNotOpenIfNoLegTakesItsHeader(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		b.Cluster.Log.Observe(func(_ *catalog.State, c *catalog.Change) {
			if c != nil && c.Update != nil {
				assert.Zero(b, c.Update.Shorten, "nobody has read which slabs are in use")
			}
		})
		fault.Store(&writeFault{"", []byte("RINGOLEG")})
		began := time.Now()
		_, err := b.pool("a").OpenForVM("v", haVM("v"), clusterpool.Definition{Text: "name: v"})
		require.ErrorIs(b, err, block.ErrMedium)
		require.Less(b, time.Since(began), time.Minute, "it does not wait for the last leg to be dropped")
	})
}

func TestHeaderOfANewerVersionIsNotOverwritten(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		first := b.volume("v").Legs[0].Runs[0]
		lun, done, err := b.luns.Open(b.Context(), "stranger", b.state().LUNs[first.LUN], 0)
		require.NoError(b, err)
		defer done()
		at, head := slab.Size(b.state().Pools["p"].Slab).Offset(first.First), make([]byte, blockSize)
		require.NoError(b, block.ReadAt(lun, head, at))
		binary.LittleEndian.PutUint32(head[12:], slab.Version+1)
		binary.LittleEndian.PutUint32(head[8:], crc32.Checksum(head[12:], crc32.MakeTable(crc32.Castagnoli)))
		require.NoError(b, errors.Join(lun.Register(b.Context(), 99), block.WriteAt(lun, head, at)))
		_, err = b.pool("a").OpenForVM("v", haVM("v"), clusterpool.Definition{})
		require.ErrorIs(b, err, slab.ErrNewer)
	})
}

func TestWriteFailsIfTheLegThatLacksItCannotBeDropped(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.Cluster.Log.SetQuorum(false)
		fault.Store(&writeFault{y, fillHead(2)})
		require.ErrorIs(b, write(d, 0, 2), block.ErrMedium)
	})
}

// The cluster calls SetDefinitions up to a second after its first pool is made.
func TestTheFirstHeadersHaveTheIdentityWithTheDefinition(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		d, err := b.pool("a").OpenForVM("v", haVM("v"), clusterpool.Definition{Text: "name: v", Identity: "id=ONE"})
		require.NoError(b, err)
		require.NoError(b, d.Close())

		heir := newBed(b.T, pooltest.Config{ID: 0xc4, Open: b.luns.Open}, "n")
		found, err := heir.tryAdoption("p", false, x)
		require.NoError(b, err)
		require.Equal(b, map[string]string{"name: v": "id=ONE"}, found.Identities)
	})
}
