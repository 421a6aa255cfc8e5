package lun

import (
	"archive/tar"
	"bytes"
	_ "embed"
	"io"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/nfs/nfs4"
	"ringo/storage/nfs/proto"
)

// Release 0.4 (6a4c0055) wrote this folder of a LUN, which never changes. A test of that release created a LUN of
// 1 MiB on a memserver, and filled its first block with 1 and its last block with 2. One node replaced its key 0x11
// by 0x12 while a write was stalled, so 0x11 stayed retired. A second node registered 0x21.
//
//go:embed testdata/lun-6a4c0055.tar.gz
var goldenFolder []byte

const (
	goldenSum = "be7c67dd9907ca2f06fccc0fdb4701a0916a7452988477a2b3ba1734ea17590c"
	// goldenWWN is the name that release 0.4 derived from the folder. A pool takes a LUN with another name for a clone.
	goldenWWN = "bd64b9facee1444b09e2d23b96a4c14d"
)

// goldenNAS returns a server with the golden folder. The file data comes first in the archive, so it gets the same file
// ID as on the original server. The hard links become empty files, which a client cannot tell from them by name.
func goldenNAS(t *testing.T) nas {
	n := newServer(t, options{})
	archive := tar.NewReader(bytes.NewReader(disktest.Unpack(t, goldenFolder, goldenSum)))
	for {
		h, err := archive.Next()
		if err == io.EOF {
			return n
		}
		require.NoError(t, err)
		data, err := io.ReadAll(archive)
		require.NoError(t, err)
		n.Put("/data/vms/"+h.Name, data)
	}
}

func TestLUNOfRelease6a4c0055GoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := goldenNAS(t)
		units, err := List(t.Context(), n.config)
		require.NoError(t, err)
		require.Len(t, units, 1)
		require.EqualValues(t, 1, units[0].Number)

		r := n.open(0)
		require.Equal(t, goldenWWN, r.Info().WWN)
		want := slices.Concat(bytes.Repeat([]byte{1}, 4096), make([]byte, 1<<20-2*4096), bytes.Repeat([]byte{2}, 4096))
		expectContent := func(r *Registry) {
			got := make([]byte, r.Info().Size)
			require.NoError(t, block.ReadAt(r, got, 0))
			require.True(t, bytes.Equal(want, got), "the LUN has another content")
		}
		expectContent(r)
		fences, err := r.Fences(t.Context())
		require.NoError(t, err)
		require.Equal(t, block.Fences{Owner: 0x12, Keys: []uint64{0x12, 0x21}}, fences)

		// Evicting the holder passes its reservation on, and also ends the retired key.
		require.NoError(t, r.Register(t.Context(), 0x31))
		require.NoError(t, r.Evict(t.Context(), 0x12))
		require.Equal(t, []string{
			"data", "holder-0000000000000031", "id-piwin5p2wiodxucdx6fxhcbjba", "key-0000000000000021", "key-0000000000000031",
			"server-0000000000000031-7b90c95110144d6a", // all later releases must derive this name
		}, n.Names(lunPath))
		copy(want[4096:], "written by a later release")
		require.NoError(t, block.WriteAt(r, want[4096:2*4096], 4096))
		expectContent(n.open(0))
	})
}

// A fence works only if all releases derive the same owner ID from a key.
func TestNodeOfRelease6a4c0055IsFenced(t *testing.T) {
	const ownerID = "ringo/" + goldenWWN + "/0000000000000012" // as release 0.4 presents it
	synctest.Test(t, func(t *testing.T) {
		n := goldenNAS(t)
		l := n.open(0).link.Load()
		old, err := nfs4.OpenMinor(t.Context(), l.Conn, ownerID, l.Session.Minor())
		require.NoError(t, err)
		write := func() error {
			_, err := old.Write(t.Context(), l.data, make([]byte, sector), 4096, true)
			return err
		}
		require.NoError(t, write())
		require.NoError(t, n.open(0x31).Evict(t.Context(), 0x12))
		require.True(t, proto.StatusOf(write()).SessionLost())
	})
}
