package pool

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// changedBytes compares two snapshots, and checks that the ranges turn one's content into the other's.
func changedBytes(t *testing.T, p *Pool, base, name string, from, to []byte) (sum uint64) {
	c, err := p.Compare(base, name)
	require.NoError(t, err)
	defer c.Close()
	got := append(bytes.Clone(from), fill(0xdd, max(0, len(to)-len(from)))...)[:len(to)]
	for at, n := c.Next(0); n > 0; at, n = c.Next(at + n) {
		sum += uint64(copy(got[at:at+n], to[at:]))
		inside, rest := c.Next(at + n/2)
		require.Equal(t, [2]uint64{at + n/2, n - n/2}, [2]uint64{inside, rest})
		next, more := c.Next(at + n)
		require.True(t, more == 0 || next > at+n, "adjacent ranges are one")
	}
	require.True(t, bytes.Equal(to, got), "a change from %s to %s is missing", base, name)
	return sum
}

func snapshotContent(t *testing.T, p *Pool, name string) []byte {
	d := use(t, p, name)
	defer d.Close()
	return contentOf(t, d)
}

// Any two snapshots differ only where Compare says so, whatever has happened between them.
func TestCompareMissesNothing(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		for seed := range tier.Pick[uint64](3, 40, 2000) {
			r := rand.New(rand.NewPCG(seed, 1))
			below := faulty.New(k.empty(t, 4*small), faulty.Options{Plain: seed%2 == 0, Seed: seed})
			var partial atomic.Bool
			open := func() *Pool {
				p := k.mustOpen(t, below)
				p.AllowPartialExtents(partial.Load)
				return p
			}
			p, snapshots := open(), content{}
			d := withVolume(t, p, 3*wide+512)
			for step := range 250 {
				size := d.Info().Size
				at := r.Uint64N(size/512) * 512
				n := min(size-at, 512<<r.IntN(7))
				names := slices.Sorted(maps.Keys(snapshots))
				var some string
				if len(names) > 0 {
					some = names[r.IntN(len(names))]
				}
				switch op := r.IntN(40); {
				case op < 2:
					require.NoError(t, block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: at, Length: n, Unmap: op == 0}))
				case op == 2:
					require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Offset: at, Length: n}))
				case op < 5:
					require.NoError(t, p.Resize("a", min(4*wide, max(512, size+r.Uint64N(24)*512)-min(size-512, uint64(op-3)*wide))))
				case op == 5:
					partial.Store(r.IntN(2) == 0)
				case op == 6 && some != "":
					require.NoError(t, d.Close())
					require.NoError(t, p.Revert(Pair{"a", some}))
					d = use(t, p, "a")
				case op == 7 && r.IntN(2) == 0: // a power cut
					p.trimmed()
					below = faulty.New(below.AfterCut(), faulty.Options{Plain: seed%2 == 0, Seed: seed})
					p = open()
					d = use(t, p, "a")
				case op == 8:
					c, err := p.Capture(Pair{"a", "a@backup+dropped"})
					require.NoError(t, err)
					c.Drop()
				case op < 12 && some != "" || len(names) > 5:
					delete(snapshots, some)
					require.NoError(t, p.Delete(some))
				case op < 17:
					name := fmt.Sprint([]string{"a@", "a@backup+"}[min(r.IntN(4), 1)], step)
					require.NoError(t, p.Snapshot(Pair{"a", name}))
					snapshots[name] = snapshotContent(t, p, name)
					for base, old := range snapshots {
						changedBytes(t, p, base, name, old, snapshots[name])
						changedBytes(t, p, name, base, snapshots[name], old)
						older := cmp.Or(some, name)
						changedBytes(t, p, base, older, old, snapshots[older])
					}
				case op == 17 && p.elastic != nil:
					require.NoError(t, p.Compact(unpaced))
				default:
					require.NoError(t, block.WriteAt(d, fill(byte(step+1), int(min(n, 512<<r.IntN(7)))), at))
				}
			}
			for name := range snapshots {
				require.NoError(t, p.Delete(name))
			}
			require.Zero(t, p.meta.state.tracking, "seed %d", seed)
		}
	})
}

// Writes that overlap a capture belong to one epoch or the other.
func TestCompareWithConcurrentWrites(t *testing.T) {
	p := fixedKind.mustOpen(t, ram.NewBytes(fixedKind.empty(t, 4*small), false))
	p.AllowPartialExtents(func() bool { return false })
	d := withVolume(t, p, 4*wide)
	var done atomic.Bool
	writer := background(func() (err error) {
		for i := 0; err == nil && !done.Load(); i++ {
			err = block.WriteAt(d, fill(byte(i), 512), rand.Uint64N(4*wide/512)*512)
		}
		return err
	})
	require.NoError(t, p.Snapshot(Pair{"a", "a@backup+0"}))
	old := snapshotContent(t, p, "a@backup+0")
	for i := range tier.Pick(10, 300, 3000) {
		base, between, name := fmt.Sprint("a@backup+", i), "a@backup+between", fmt.Sprint("a@backup+", i+1)
		require.NoError(t, p.Snapshot(Pair{"a", between}))
		require.NoError(t, p.Delete(between))
		require.NoError(t, p.Snapshot(Pair{"a", name}))
		now := snapshotContent(t, p, name)
		changedBytes(t, p, base, name, old, now)
		require.NoError(t, p.Delete(base))
		old = now
	}
	done.Store(true)
	require.NoError(t, <-writer)
}

// One sector is written in each extent. Only its granule counts as changed.
func TestCompareFindsGranules(t *testing.T) {
	const extents = 6
	eachKind(t, func(t *testing.T, k poolKind) {
		for _, events := range []string{
			"partial", "partial restart-between", "partial snapshots restart-between", "whole", "whole holes", "whole snapshots", "whole restart-before",
			"whole revert", "partial chain",
		} {
			t.Run(events, func(t *testing.T) {
				has := func(event string) bool { return slices.Contains(strings.Fields(events), event) }
				below, c := ram.NewBytes(k.empty(t, 8*small), false), content{}
				var p *Pool
				restart := func() {
					if p != nil {
						require.NoError(t, p.Close())
					}
					p = k.mustOpen(t, below)
					p.AllowPartialExtents(func() bool { return has("partial") })
				}
				restart()
				c.apply(t, p, fresh("a", extents*wide))
				if !has("holes") {
					c.apply(t, p, write("a", 1, 0, extents*wide))
				}
				c.apply(t, p, lateSnapshot("a", "a@backup+0"))
				for night := range 3 {
					base, name := fmt.Sprint("a@backup+", night), fmt.Sprint("a@backup+", night+1)
					if has("restart-before") {
						restart()
					}
					if has("revert") {
						require.NoError(t, block.WriteAt(use(t, p, "a"), fill(9, wide), 0))
						require.NoError(t, p.meta.state.byName("a").disk.Close())
						require.NoError(t, p.Revert(Pair{"a", base}))
					}
					for n := range extents {
						c.apply(t, p, write("a", byte(night+2), n*wide+(night+1)*minGranule, 512))
						if has("snapshots") {
							c.apply(t, p, lateSnapshot("a", "a@hourly"), lateSnapshot("a", "a@backup+other"), write("a", 7, n*wide+(night+1)*minGranule+512, 512),
								remove("a@hourly"), remove("a@backup+other"))
						}
					}
					for i := 0; has("chain") && i < maxDepth+2; i++ {
						c.apply(t, p, lateSnapshot("a", fmt.Sprint("a@", night, "-", i)), write("a", byte(i), (night+1)*minGranule, 512))
					}
					p.trimmed()
					if has("restart-between") {
						restart()
					}
					c.apply(t, p, lateSnapshot("a", name))
					require.EqualValues(t, extents*minGranule, changedBytes(t, p, base, name, c[base], c[name]), "night %d", night)
					c.apply(t, p, remove(base))
					p.trimmed()
				}
			})
		}
	})
}

// Without memory, writes go on and whole extents count as changed.
func TestCompareWithoutMemory(t *testing.T) {
	account := budget.Fixed(1 << 30)
	p, err := OpenCharged(ram.NewBytes(fixedKind.empty(t, small), false), account)
	require.NoError(t, err)
	c := content{}
	c.apply(t, p, fresh("a", 2*wide), write("a", 1, 0, 2*wide), lateSnapshot("a", "a@backup+0"))
	d := use(t, p, "a")
	exhausted := func(f func()) {
		rest := 1<<30 - account.Used()
		account.Force(rest)
		defer account.Give(rest)
		f()
	}
	exhausted(func() { require.NoError(t, block.WriteAt(d, fill(1, 512), 512)) })
	require.NoError(t, d.Close())
	c.apply(t, p, lateSnapshot("a", "a@backup+1"), write("a", 2, 512, 512), lateSnapshot("a", "a@backup+2"))
	changed := func(base, name string) uint64 { return changedBytes(t, p, base, name, c[base], c[name]) }
	before := account.Used()
	require.EqualValues(t, wide, changed("a@backup+0", "a@backup+1"))
	require.EqualValues(t, minGranule, changed("a@backup+1", "a@backup+2"))
	exhausted(func() { require.EqualValues(t, wide, changed("a@backup+1", "a@backup+2")) })
	require.Equal(t, before, account.Used())
	require.NoError(t, p.Close())
	require.Zero(t, account.Used())
}

// What a shrink drops and a growth clears counts as changed, also in an extent that is tracked.
func TestCompareAcrossResizes(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		p, c := k.mustOpen(t, ram.NewBytes(k.empty(t, small), false)), content{}
		p.AllowPartialExtents(func() bool { return false })
		for _, between := range [][]step{
			{write("a", 2, wide, 512), resize("a", wide)},
			{resize("a", wide+minGranule), write("a", 2, wide, 512)},
		} {
			c.apply(t, p, fresh("a", 2*wide), write("a", 1, 0, 2*wide), lateSnapshot("a", "a@backup+0"))
			c.apply(t, p, append(between, resize("a", 2*wide), lateSnapshot("a", "a@backup+1"))...)
			changedBytes(t, p, "a@backup+0", "a@backup+1", c["a@backup+0"], c["a@backup+1"])
			c.apply(t, p, remove("a"), remove("a@backup+0"), remove("a@backup+1"))
		}
	})
}
