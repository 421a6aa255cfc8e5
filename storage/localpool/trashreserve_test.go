package localpool

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/pool"
)

// A growing volume takes slabs ahead of its writes, and returns them within seconds if the pool is short of space. The
// trash must outlast that: after "backup restore --replace --live" it has the only way back.
func TestTrashOutlastsTheReserveOfAGrowingVolume(t *testing.T) {
	onServer(t, 1, 0, 1, func(s *server) {
		t := s.t
		s.disks[0].load(make([]byte, 66*mib))
		s.add("nvme0")
		p := s.volumes()
		s.create("replaced", 8*mib, 1)
		require.NoError(t, p.MoveToTrash("replaced"))
		require.NoError(t, p.Create("other", 8*mib))
		require.NoError(t, p.Create("restored", 40*mib))
		other := s.openForVM("other")
		defer other.Close()
		restored := s.openForVM("restored")
		defer restored.Close()

		// The writes end once the reserve has taken the last free slabs. All 40 MiB would fit beside the trash.
		disk := s.disks[0].header().LUN
		hasFreeSlabs := func() bool { return s.pool.Manager.State().LUNs[disk].FreeSlabs() > 0 }
		data := bytes.Repeat([]byte{2}, mib)
		at := uint64(0)
		for ; at < 40*mib && hasFreeSlabs(); at += mib {
			require.NoError(t, block.WriteAt(restored, data, at))
			synctest.Wait() // the reserve is refilled in the background
		}
		require.NoError(t, block.WriteAt(other, data, 0))
		slabs := s.pool.Manager.State().Find("tank", "restored").Length
		require.Len(t, p.Trash(), 1, "the trash was emptied, while %d MiB of data hold %d slabs of 1 MiB", at/mib, slabs)
	})
}

// A live restore begins if its data fits above pool.ImportReserve. Its copy fails as soon as Space reports less than that,
// so the volume's own reserve must not count as used.
func TestRestoreThatFitsNeverFindsThePoolFull(t *testing.T) {
	const (
		size  = 90 * mib
		chunk = mib / 4
	)
	onServer(t, 1, 0, 1, func(s *server) {
		t := s.t
		s.disks[0].load(make([]byte, 105*mib))
		s.add("nvme0")
		p := s.volumes()
		all, free := p.Space()
		require.Less(t, uint64(size+3*mib), free-pool.ImportReserve(all), "the data fits with room to spare")
		require.NoError(t, p.Create("restored", size))
		d := s.openForVM("restored")
		defer d.Close()

		data := bytes.Repeat([]byte{2}, chunk)
		for at := uint64(0); at < size; at += chunk {
			_, free = p.Space()
			require.GreaterOrEqual(t, free, pool.ImportReserve(all), "after %d of %d MiB, in a pool of %d MiB", at/mib, size/mib, all/mib)
			require.NoError(t, block.WriteAt(d, data, at))
			time.Sleep(250 * time.Millisecond)
		}
	})
}
