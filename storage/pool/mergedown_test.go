package pool

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// dm-thin reads and writes a chunk of 64 KiB for the first write to it after a snapshot, and moves nothing later.
const thinChunkCopy = 2 * 64 << 10

// Each night writes 4 KiB to each extent. The backup keeps its last snapshot, or none.
func TestASnapshotsLifeMovesLittle(t *testing.T) {
	const extents, nights = 8, 4
	for _, keeps := range []bool{false, true} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint("keeps one: ", keeps, ", restarts: ", restarts), func(t *testing.T) {
				eachKind(t, func(t *testing.T, k poolKind) {
					var moved atomic.Uint64
					below := &faulty.Injector{Disk: ram.NewBytes(make([]byte, 10*extents*mib), false), Before: func(r *block.Request) error {
						if r.Op <= block.Write && r.Length > unit { // the journal has single blocks
							moved.Add(r.Length)
						}
						return nil
					}}
					require.NoError(t, k.create(below, mib))
					p, c := k.mustOpen(t, below), content{}
					c.apply(t, p, fresh("a", extents*mib), write("a", 1, 0, extents*mib))
					total := uint64(0)
					counted := func(list ...step) {
						before := moved.Load()
						c.apply(t, p, list...)
						total += moved.Load() - before
					}
					old, partial := "", 0
					for night := range nights {
						name := fmt.Sprint("a", TrackedMark, night)
						require.NoError(t, p.Snapshot(Pair{"a", name}))
						c[name] = c["a"]
						for e := range extents {
							counted(write("a", byte(2+night), e*mib+(1+e+night)*20*minGranule%(mib-minGranule), minGranule))
						}
						if restarts {
							require.NoError(t, p.Close())
							p = k.mustOpen(t, below)
						}
						if keeps {
							name, old, partial = old, name, extents
						}
						if name != "" {
							counted(remove(name), settled(partial))
						}
					}
					require.LessOrEqual(t, total/extents/nights, uint64(thinChunkCopy/2))
					p.check(t)
					require.Equal(t, c, read(t, p))
					require.NoError(t, p.Close())
					require.Equal(t, c, read(t, k.mustOpen(t, below)))
				})
			})
		}
	}
}

// Snapshots, a clone and a later child all refer to the extents that are replaced.
func TestMergeDownPowerCut(t *testing.T) {
	const g = minGranule
	list := []step{
		fresh("a", 3*wide), write("a", 1, 0, 3*wide), snapshot("a"), write("a", 2, g+512, 512), write("a", 3, 2*wide+2*g, g),
		snapshot("a"), write("a", 4, 2*g, 512), write("a", 5, wide+g, 512), settled(4), newJournal, remove("a@1"), settled(2),
		write("a", 6, 2*g, 512), newJournal, write("a", 7, 2*wide+512, 512), remove("a@2"), settled(0), write("a", 8, g, 2*wide), newJournal,
	}
	eachKind(t, func(t *testing.T, k poolKind) { cutAtEachWrite(t, k.empty(t, small), k.open, list) })
}

// The copy has read the granule when the guest writes it, with or without a disk that was open before.
func TestAWriteDuringAMergeDownIsKept(t *testing.T) {
	for _, open := range []bool{true, false} {
		eachKind(t, func(t *testing.T, k poolKind) {
			synctest.Test(t, func(t *testing.T) {
				var slow atomic.Bool
				var p *Pool
				p = k.mustOpen(t, &lateWrites{Disk: ram.NewBytes(k.empty(t, small), false), late: func(r *block.Request) bool {
					return r.Op == block.Write && slow.Load() && r.Offset == p.at(0) && slow.Swap(false)
				}})
				content{}.apply(t, p, fresh("a", wide), write("a", 1, 0, wide), snapshot("a"), write("a", 2, 512, 512))
				var d *Disk
				slow.Store(true)
				if open {
					d = use(t, p, "a")
				}
				require.NoError(t, p.Delete("a@1"))
				synctest.Wait()
				if !open {
					d = use(t, p, "a")
				}
				require.False(t, slow.Load(), "the copy is in flight")
				require.NoError(t, block.WriteAt(d, fill(3, 512), 512))
				time.Sleep(time.Minute)
				got := make([]byte, 512)
				require.NoError(t, block.ReadAt(d, got, 512))
				require.Equal(t, fill(3, 512), got)
				require.NoError(t, d.Close())
				content{}.apply(t, p, settled(0))
				p.check(t)
			})
		})
	}
}

// lateWrites takes a second for some requests.
type lateWrites struct {
	block.Disk
	late func(*block.Request) bool
}

func (d *lateWrites) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		submit := func() { d.Disk.Submit(queue, []*block.Request{r}) }
		if d.late(r) {
			time.AfterFunc(time.Second, submit)
		} else {
			submit()
		}
	}
}

// A bad sector in the parent stays one, and holds no space back.
func TestMergeDownReadsNoParent(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		var p *Pool
		p = k.mustOpen(t, faulty.New(k.empty(t, small), faulty.Options{Fail: func(r *block.Request) error {
			if p != nil && r.Op == block.Read && r.Offset == p.at(0) {
				return block.ErrMedium
			}
			return nil
		}}))
		content{}.apply(t, p, append(withParents[:len(withParents):len(withParents)], remove("a@1"), settled(0))...)
	})
}
