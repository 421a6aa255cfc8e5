package transfer_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/ctl/transfer"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

// Random writes, trims, resizes, reverts, interruptions and prunes. Each backup that stays has the disk as it was.
func TestEachBackupHasTheDiskOfItsInstant(t *testing.T) {
	for seed := range tier.Pick[uint64](1, 3, 100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			b, ctx, r := newBed(t, 6<<20), t.Context(), rand.New(rand.NewPCG(seed, 7))
			want := map[string][32]byte{}
			instants := map[[32]byte]bool{}
			snapshots := 0
			incremental := 0
			sum := func() [32]byte {
				p := make([]byte, b.guest().Info().Size)
				require.NoError(t, block.ReadAt(b.guest(), p, 0))
				return sha256.Sum256(p)
			}
			for step := range tier.Pick(40, 120, 120) {
				size := b.guest().Info().Size
				at := r.Uint64N(size/page) * page
				n := min(size-at, page<<r.IntN(10))
				switch r.IntN(16) {
				case 0, 1:
					require.NoError(t, block.Do(b.guest(), &block.Request{Op: block.WriteZeroes, Offset: at, Length: n, Unmap: r.IntN(2) == 0}))
				case 2:
					require.NoError(t, block.Do(b.guest(), &block.Request{Op: block.Discard, Offset: at, Length: n}))
				case 3, 4:
					require.NoError(t, b.client.Volumes().Resize(ctx, "main/data", client.Any, (1+r.Uint64N(6<<20/page))*page))
				case 5:
					snapshots++
					require.NoError(t, b.site.Control.Snapshots.Take(ctx, "demo", v1.NewSnapshot{Name: fmt.Sprint("s", snapshots), DisksOnly: true}, nil))
				case 6:
					if snapshots > 0 {
						require.NoError(t, b.site.Control.Snapshots.Revert(ctx, "demo", fmt.Sprint("s", 1+r.IntN(snapshots)), nil))
						b.act(v1.ActionStart)
					}
				case 7:
					instants[sum()] = true
					_ = b.runUntil(at)
				case 8, 9, 10:
					made, err := transfer.Run(ctx, b.client, b.job)
					require.NoError(t, err)
					want[made.ID] = sum()
					if made.VM.Disks[0].Incremental {
						incremental++
					}
				default:
					b.write(at, n, uint64(step)+1)
				}
				if all, _, _ := b.folder.List(); r.IntN(20) == 0 && len(all) > 0 {
					gone := all[r.IntN(len(all))].ID
					_, err := b.folder.Prune(ctx, []string{gone})
					require.NoError(t, err)
					delete(want, gone)
				}
			}
			all, bad, err := b.folder.List()
			require.NoError(t, err)
			require.Empty(t, bad)
			for _, x := range all {
				got := sha256.Sum256(readDisk(t, b.folder, &x.VM.Disks[0]))
				if w, ok := want[x.ID]; ok {
					require.Equal(t, w, got, x.ID)
				} else {
					require.True(t, instants[got], "the resumed backup %s", x.ID)
				}
			}
			t.Log(len(all), "backups compared;", incremental, "were made incrementally")
		})
	}
}

func readDisk(t *testing.T, f *backup.Folder, d *backup.Disk) []byte {
	var all bytes.Buffer
	_, err := io.Copy(&all, io.NewSectionReader(f.Reader(d), 0, int64(d.Size)))
	require.NoError(t, err)
	return all.Bytes()
}
