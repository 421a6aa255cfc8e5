package nodesim

import (
	"bytes"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

// These tests make the requests of "ringoctl vm nbd" and "ringoctl volume nbd", whose socket has no simulated time.

const rangedSize = 2 * mib

func inEachKindOfPool(t *testing.T, test func(t *testing.T, w *world, volume string)) {
	tier.Long(t)
	for _, pool := range []string{"main", poolName} {
		t.Run(pool, func(t *testing.T) {
			scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
				require.NoError(t, w.machines[0].api.Volumes().Create(t.Context(), pool+"/db", rangedSize))
				test(t, w, pool+"/db")
			})
		})
	}
}

func (m *machine) powerCycle() {
	m.cutPower()
	time.Sleep(15 * time.Second)
	m.start()
	time.Sleep(time.Minute)
}

// randomSectors returns a range of a disk of rangedSize, and new content for it.
func (w *world) randomSectors() (at uint64, data []byte) {
	first := w.rand.IntN(rangedSize / blockSize)
	count := 1 + w.rand.IntN(min(rangedSize/blockSize-first, 300))
	return uint64(first * blockSize), bytes.Repeat([]byte{byte(1 + w.rand.IntN(255))}, count*blockSize)
}

// copyExport copies the allocated or the changed ranges of an export's disk to an image.
func copyExport(t *testing.T, m *machine, x v1.Export, kind string, image []byte) {
	list, err := m.api.Exports().Extents(t.Context(), "db", x.ID, 0, kind, 0)
	require.NoError(t, err)
	require.EqualValues(t, rangedSize, list.End)
	for _, e := range list.Extents {
		data, err := m.api.Exports().ReadRange(t.Context(), "db", x.ID, 0, e.Offset, e.Length)
		require.NoError(t, err)
		_, err = io.ReadFull(data, image[e.Offset:][:e.Length])
		require.NoError(t, err)
		require.NoError(t, data.Close())
	}
}

// The guest never flushes, so each checkpoint has data that only the snapshot itself has made stable.
func TestAChainOfIncrementsOutlastsPowerCuts(t *testing.T) {
	inEachKindOfPool(t, func(t *testing.T, w *world, volume string) {
		m, image := w.machines[0], make([]byte, rangedSize)
		w.must(m, http.MethodPost, "/v1/vms", definition("db", v1.DefinedDisk{Volume: volume}))
		w.must(m, http.MethodPost, "/v1/vms/db/start", nil)
		scribble := func() {
			for range 6 {
				at, data := w.randomSectors()
				r := &block.Request{Op: pick(w, []block.Op{block.Write, block.Write, block.Discard}), Offset: at, Length: uint64(len(data))}
				if r.Op == block.Write {
					r.Pieces = [][]byte{data}
				}
				require.NoError(t, block.Do(firstDiskOn(t, m, "db"), r))
			}
		}
		request, kind := v1.NewExport{Key: "chain", Checkpoint: v1.NewCheckpoint{Keep: 3600 * 24}}, v1.ExtentsAllocated
		for round := range 9 {
			scribble()
			x, err := m.api.Exports().Open(t.Context(), "db", request)
			require.NoError(t, err)
			instant := readDisk(t, firstDiskOn(t, m, "db"))
			scribble()
			if round%3 == 2 { // the power fails during the run
				m.powerCycle()
				require.Error(t, m.api.Exports().Close(t.Context(), "db", x.ID))
				continue
			}
			copyExport(t, m, x, kind, image)
			require.NoError(t, m.api.Exports().Close(t.Context(), "db", x.ID))
			require.True(t, bytes.Equal(instant, image), "round %d", round)
			request.Base, kind = x.Snapshot, v1.ExtentsChanged
			m.powerCycle()
		}
	})
}

func TestAPowerCutKeepsWhatWasFlushedThroughAHandle(t *testing.T) {
	inEachKindOfPool(t, func(t *testing.T, w *world, volume string) {
		ctx, m, ledger := t.Context(), w.machines[0], newDiskLedger(make([]byte, rangedSize))
		handles := m.api.VolumeHandles()
		change := func(id string, flushed bool) {
			at, data := w.randomSectors()
			if w.rand.IntN(4) > 0 {
				require.NoError(t, handles.Write(ctx, id, at, data))
			} else {
				clear(data)
				require.NoError(t, handles.Zero(ctx, id, v1.ZeroRange{Offset: at, Length: uint64(len(data)), Unmap: true}))
			}
			for i, may := range newDiskLedger(data) {
				sector := &ledger[int(at/blockSize)+i]
				if flushed {
					*sector = nil
				}
				*sector = append(*sector, may...)
			}
		}
		for round := range 6 {
			h, err := handles.Open(ctx, volume, v1.NewVolumeHandle{Write: true})
			require.NoError(t, err)
			from, err := handles.ReadRange(ctx, h.ID, 0, rangedSize)
			require.NoError(t, err)
			content, err := io.ReadAll(from)
			require.NoError(t, err)
			sector, wrong := ledger.wrongSector(0, content)
			require.False(t, wrong, "sector %d in round %d", sector, round)

			for range 6 {
				change(h.ID, true)
			}
			if round%2 == 0 {
				require.NoError(t, handles.Flush(ctx, h.ID))
				change(h.ID, false)
			} else {
				require.NoError(t, handles.Close(ctx, h.ID))
			}
			m.powerCycle()
			require.Error(t, handles.Flush(ctx, h.ID), "the client must learn that its last writes may be lost")
		}
	})
}
