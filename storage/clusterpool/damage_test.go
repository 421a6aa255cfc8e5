package clusterpool_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	slots "ringo/storage/state"
)

// The disks of the nodes a and b. Each node reads its own.
const nearDisk, farDisk = "a:d", "b:d"

// The private pool of a new volume begins after the first segment of its checksums, and with a head of metadata.
const poolStart, poolHead = slab.DataOffset + checksum.SegmentSize, 256 << 10

func onOwnDisks(t *testing.T, f func(*bed)) {
	inBed(t, pooltest.Standard, 2, []string{nearDisk, farDisk}, f)
}

// legStart returns where the leg of the volume v begins on a LUN.
func (b *bed) legStart(lun string) uint64 {
	legs := b.volume("v").Legs
	g := legs[slices.IndexFunc(legs, func(g catalog.Leg) bool { return b.lunOf(g) == b.luns[lun] })]
	return slab.Size(b.state().Pools["p"].Slab).Offset(g.Runs[0].First)
}

// headBlocks returns the offsets of the blocks in the first head of v's private pool that begin with a text.
func (b *bed) headBlocks(lun, text string) (all []uint64) {
	start, data := b.legStart(lun)+poolStart, make([]byte, poolHead)
	require.NoError(b, block.ReadAt(b.luns[lun].Inspect(), data, start))
	for at := 0; at < poolHead; at += blockSize {
		if bytes.HasPrefix(data[at:], []byte(text)) {
			all = append(all, start+uint64(at))
		}
	}
	return all
}

// metadataDamage has ways to damage a leg. Each returns what does it, and is called before the last write.
var metadataDamage = map[string]func(b *bed, lun string) (do func()){
	"the last change has flipped bits": func(b *bed, lun string) func() {
		before := b.headBlocks(lun, "RINGOJNL")
		return func() {
			for _, at := range b.headBlocks(lun, "RINGOJNL") {
				if !slices.Contains(before, at) {
					b.luns[lun].Corrupt(at, func(data []byte) { data[100] ^= 4 })
				}
			}
		}
	},
	"the last change was never written": func(b *bed, lun string) func() {
		before := b.luns[lun].Clone("").Inspect()
		return func() {
			for _, at := range b.headBlocks(lun, "") {
				b.luns[lun].Corrupt(at, func(data []byte) { _ = block.ReadAt(before, data, at) })
			}
		}
	},
	"the head is blank": func(b *bed, lun string) func() {
		return func() {
			for _, at := range b.headBlocks(lun, "") {
				b.luns[lun].Corrupt(at, func(data []byte) { clear(data) })
			}
		}
	},
	"header, bitmap and head are unreadable": func(b *bed, lun string) func() {
		return func() {
			for at := uint64(0); at < poolStart+poolHead; at += blockSize {
				b.luns[lun].Spoil(b.legStart(lun) + at)
			}
		}
	},
}

// Each next user must get the flushed writes, and leave the damaged leg able to serve them alone.
func TestDamagedMetadataOnOneLeg(t *testing.T) {
	users := map[string]func(*bed, block.Disk) block.Disk{
		"start": func(b *bed, d block.Disk) block.Disk {
			require.NoError(b, d.Close())
			return b.open("a", "v")
		},
		"failover": func(b *bed, _ block.Disk) block.Disk { // the head is in a marked region, which is equalized
			b.powerCut("c")
			return b.failOver("a")
		},
		"reader and check": func(b *bed, d block.Disk) block.Disk {
			require.NoError(b, d.Close())
			reader, err := b.pool("a").OpenReadOnly("v")
			require.NoError(b, err)
			b.expect(reader, megabyte, 8)
			require.NoError(b, reader.Close())
			time.Sleep(time.Minute) // for the scrub that the reader has asked for
			_, err = b.nodes["a"].Check(b.Context(), "p", false)
			require.NoError(b, err)
			b.check("a")
			return b.open("a", "v")
		},
	}
	for kind, damage := range metadataDamage {
		for user, next := range users {
			for lun, other := range map[string]string{nearDisk: farDisk, farDisk: nearDisk} {
				t.Run(kind+"/"+user+"/"+lun, func(t *testing.T) {
					onOwnDisks(t, func(b *bed) {
						d := b.create("c", "v")
						b.put(d, 0, 7)
						do := damage(b, lun)
						b.put(d, megabyte, 8)
						do()
						d2 := next(b, d)
						b.expect(d2, megabyte, 8)
						require.True(b, user == "failover" || slices.ContainsFunc(b.logged(), func(line string) bool { return strings.Contains(line, "metadata is damaged") }))
						require.Equal(b, 2, b.volume("v").Count(catalog.Current))
						require.NoError(b, d2.Close())
						b.luns[other].SetPower(false)
						alone := b.open(lun[:1], "v")
						b.expect(alone, 0, 7)
						b.expect(alone, megabyte, 8)
					})
				})
			}
		}
	}
}

func TestMigrationToALegWithDamagedMetadata(t *testing.T) {
	for kind, damage := range metadataDamage {
		t.Run(kind, func(t *testing.T) {
			onOwnDisks(t, func(b *bed) {
				d := b.create("a", "v")
				b.put(d, 0, 7)
				do := damage(b, farDisk)
				b.put(d, megabyte, 8)
				do()
				to := b.arrive("b")
				b.handOver(d, to, "b")
				b.expect(to, megabyte, 8)
			})
		})
	}
}

func TestReaderDoesNotWaitForALegThatIsOff(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		require.NoError(b, d.Close())
		b.powerCut("b")
		began := time.Now()
		reader, err := b.pool("a").OpenReadOnly("v")
		require.NoError(b, err)
		b.expect(reader, 0, 7)
		require.Less(b, time.Since(began), 3*time.Second)
		require.NoError(b, reader.Close())
	})
}

// The only current leg has bad sectors wherever it holds nothing, and in what the catalog can replace.
func TestBadSectorsThatNobodyNeedsStopNothing(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, blockSize, 7)
		b.powerCut("b")
		b.put(d, blockSize, 8)
		require.NoError(b, d.Close())
		start, data := b.legStart(nearDisk), make([]byte, blockSize)
		for at := uint64(0); at < megabyte; at += blockSize {
			require.NoError(b, block.ReadAt(b.luns[nearDisk].Inspect(), data, start+at))
			// The journal's first copy has to tell where that ends.
			if at < slab.DataOffset || data[0] == 0 && at >= poolStart+poolHead/2 {
				b.luns[nearDisk].Spoil(start + at)
			}
		}
		reopened := b.open("a", "v")
		b.put(reopened, 2*blockSize, 9)
		b.nodes["b"] = b.Start("b", "")
		b.awaitCopies(2)
		require.Empty(b, b.volume("v").Unreadable)
		b.luns[nearDisk].SetPower(false)
		counts, bad := census(reopened)
		require.Empty(b, bad)
		require.Equal(b, map[byte]int{0: volumeSize/blockSize - 2, 8: 1, 9: 1}, counts)
	})
}

// After a crash a read equalizes its region first.
func TestBadSectorInAMarkedRegionFailsNoOtherRead(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		b.put(b.create("c", "v"), blockSize, 7)
		for _, lun := range []string{nearDisk, farDisk} {
			b.luns[lun].Spoil(b.legStart(lun) + poolStart + poolHead + 4*blockSize)
		}
		b.powerCut("c")
		b.expect(b.failOver("a"), blockSize, 7)
		b.await("equal legs", time.Minute, func() bool { return !b.volume("v").Unequal })
	})
}

// The last record of an NVRAM volume is damaged on the near disk, in its header or in its text.
func TestDamagedNVRAMOnOneLeg(t *testing.T) {
	const size = 256 << 10
	for _, at := range []uint64{0, blockSize} {
		onOwnDisks(t, func(b *bed) {
			require.NoError(b, b.pool("a").Create("v", volumeSize))
			var id catalog.ID
			require.NoError(b, b.nodes["a"].CreateNVRAM("v", b.volume("v"), size, func(d block.Disk) error {
				store, err := slots.Create(d)
				require.NoError(b, err)
				return errors.Join(store.Save([]byte("older")), store.Save([]byte("newer")))
			}, func(made catalog.ID) error {
				id = made
				b.Cluster.Log.Complete(id)
				return nil
			}))
			requireNewer := func(d block.Disk, err error) {
				b.Helper()
				require.NoError(b, err)
				store, err := slots.Open(d)
				require.NoError(b, err)
				require.Equal(b, "newer", string(store.Text()))
				require.NoError(b, d.Close())
				time.Sleep(time.Second)
			}
			time.Sleep(time.Second)
			legs := b.state().Volumes[id].Legs
			near := legs[slices.IndexFunc(legs, func(g catalog.Leg) bool { return b.lunOf(g) == b.luns[nearDisk] })]
			start := slab.Size(b.state().Pools["p"].Slab).Offset(near.Runs[0].First) + poolStart + poolHead
			b.luns[nearDisk].Corrupt(start+at, func(data []byte) { data[2] ^= 4 })

			requireNewer(b.nodes["a"].ReadNVRAM(id))
			requireNewer(b.nodes["a"].OpenNVRAM(id, "v", "v"))
			b.luns[farDisk].SetPower(false)
			requireNewer(b.nodes["a"].OpenNVRAM(id, "v", "v"))
		})
	}
}
