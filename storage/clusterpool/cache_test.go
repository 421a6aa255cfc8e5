package clusterpool_test

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/route"
)

// A cache that loses its power keeps each page with a chance of a third, so this many are never all kept.
const cachedBlocks = 32

// putCached overwrites the first blocks of a volume, without FUA.
func (b *bed) putCached(d block.Disk, fill byte) {
	b.Helper()
	for i := range uint64(cachedBlocks) {
		require.NoError(b, block.WriteAt(d, filled(fill), i*blockSize))
	}
}

func (b *bed) expectCached(d block.Disk, fill byte) {
	b.Helper()
	for i := range uint64(cachedBlocks) {
		b.expect(d, i*blockSize, fill)
	}
}

// createWritten creates the volume v, whose first blocks hold stable ones.
func (b *bed) createWritten(node string) *clusterpool.Disk {
	d := b.create(node, "v")
	b.putCached(d, 1)
	require.NoError(b, block.Sync(d))
	return d
}

func (b *bed) loseCache(lun string) {
	b.luns[lun].SetPower(false)
	b.luns[lun].SetPower(true)
}

// expectStable requires that all of the first blocks outlast the loss of a LUN's cache.
func (b *bed) expectStable(lun string, fill byte) {
	b.Helper()
	b.loseCache(lun)
	require.Len(b, b.places(lun, fill), cachedBlocks)
}

func (b *bed) setChecksums(on bool) {
	require.NoError(b, b.nodes["a"].SetIntegrity(b.Context(), catalog.SetIntegrity{Pool: "p", NoChecksums: new(!on)}))
}

// countStabilizing counts the flushes and the writes with FUA that a LUN gets from now on.
func (b *bed) countStabilizing(lun string) *atomic.Int32 {
	var n atomic.Int32
	b.setRules(lun, func(c *pooltest.Command) (pooltest.Timing, bool) {
		if c.Stabilizes() {
			n.Add(1)
		}
		return pooltest.Timing{}, false
	})
	return &n
}

func TestWritesCarryOnlyTheGuestsFlags(t *testing.T) {
	for _, luns := range [][]string{{x}, {x, y}, {"a:d", "b:d"}} {
		inBed(t, pooltest.Standard, len(luns), luns, func(b *bed) {
			d := b.createWritten("a")
			count := b.countStabilizing(luns[len(luns)-1])
			b.putCached(d, 2)
			require.Zero(b, count.Load())
			require.NoError(b, block.Sync(d))
			require.EqualValues(b, 1, count.Load())
			require.NoError(b, block.Sync(d))
			require.EqualValues(b, 1, count.Load(), "nothing was written since")
			b.put(d, 0, 3)
			require.EqualValues(b, 2, count.Load())

			time.Sleep(2 * time.Minute)
			count.Store(0)
			time.Sleep(time.Hour)
			require.Zero(b, count.Load(), "an idle volume flushes nothing")
		})
	}
}

// A member of 0.4 flushes nothing when it takes a volume over.
func TestMirroredWritesHaveFUAUntilTheUpgradeIsFinal(t *testing.T) {
	inOldBed(t, func(b *bed, _ func()) {
		b.putCached(b.createWritten("a"), 2)
		b.expectStable(farDisk, 2)
	})
}

func TestLostCacheIsMadeUpFor(t *testing.T) {
	for name, c := range map[string]struct {
		lun        string
		redirected bool
		lose       func(b *bed, lun string)
	}{
		"an array":               {lun: x, lose: (*bed).loseCache},
		"an array behind a peer": {lun: x, redirected: true, lose: (*bed).loseCache},
		"the node's disk":        {lun: "a:d", lose: (*bed).loseCache},
		"a peer's disk":          {lun: "b:d", lose: (*bed).loseCache},
		"a peer": {lun: "b:d", lose: func(b *bed, _ string) {
			b.powerCut("b")
			b.nodes["b"] = b.Start("b", "")
		}},
	} {
		for _, checksums := range []bool{true, false} {
			t.Run(name, func(t *testing.T) {
				inBed(t, pooltest.Standard, 1, []string{c.lun}, func(b *bed) {
					b.setChecksums(checksums)
					d := b.createWritten("a")
					if c.redirected {
						b.redirect("a", x)
					}
					b.putCached(d, 2)
					c.lose(b, c.lun)
					if checksums {
						time.Sleep(5 * time.Second) // the LUN's own node is back by then
					}
					b.expectCached(d, 2)
					require.NoError(b, block.Sync(d))
					b.expectStable(c.lun, 2)
				})
			})
		}
	}
}

func TestReplayNeverUndoesALaterWrite(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.createWritten("a")
		require.NoError(b, block.WriteAt(d, bytes.Repeat([]byte{2}, 4*blockSize), 0))
		b.put(d, blockSize, 3) // with FUA, in the middle of the kept write

		replaying := make(chan struct{})
		slow := firstWrite(fillHead(2), pooltest.Timing{Send: time.Second})
		b.setRules(x, func(c *pooltest.Command) (t pooltest.Timing, ok bool) {
			if t, ok = slow(c); ok {
				close(replaying)
			}
			return t, ok
		})
		b.loseCache(x)
		<-replaying
		b.put(d, 0, 4)
		b.put(d, 2*blockSize, 5)
		time.Sleep(time.Minute)
		for i, fill := range []byte{4, 3, 5, 2} {
			b.expect(d, uint64(i)*blockSize, fill)
		}
	})
}

// The disk drops the writes that it cannot store, and its next flush would succeed without them.
func TestFailedFlushIsMadeUpForByTheNext(t *testing.T) {
	for _, lun := range []string{"a:d", "b:d"} {
		inBed(t, pooltest.Standard, 1, []string{lun}, func(b *bed) {
			d := b.createWritten("a")
			b.putCached(d, 2)
			b.luns[lun].SetBroken(true)
			for range 2 {
				require.ErrorIs(b, block.Sync(d), block.ErrMedium)
			}
			b.expectCached(d, 2)
			b.luns[lun].SetBroken(false)
			require.NoError(b, block.Sync(d))
			b.expectStable(lun, 2)
		})
	}
}

func TestLegThatFailsAFlushIsDropped(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.createWritten("a")
		b.putCached(d, 2)
		b.luns[farDisk].SetBroken(true)
		require.NoError(b, block.Sync(d))
		require.Equal(b, 1, b.volume("v").Count(catalog.Stale))
		b.luns[farDisk].SetBroken(false)
		b.awaitCopies(2)
		b.expectStable(farDisk, 2)
	})
}

func TestNewOwnerFlushesWhatItHasNotKept(t *testing.T) {
	for _, checksums := range []bool{true, false} {
		inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
			b.setChecksums(checksums)
			b.putCached(b.createWritten("a"), 2)
			b.powerCut("a")
			b.expectCached(b.failOver("b"), 2)
			b.expectStable(x, 2)
		})
	}
}

// The last owner may run a release that hands a volume over without a flush.
func TestNewOwnerFlushesAfterAHandoverUntilTheUpgradeIsFinal(t *testing.T) {
	inOldBed(t, func(b *bed, _ func()) {
		d := b.createWritten("a")
		var flushes atomic.Int32
		b.setRules(farDisk, func(c *pooltest.Command) (pooltest.Timing, bool) {
			if c.Op == block.Flush && c.Step == "" && b.volume("v").Owner == "b" {
				flushes.Add(1)
			}
			return pooltest.Timing{}, false
		})
		arrived := b.arrive("b")
		b.handOver(d, arrived, "b")
		b.expectCached(arrived, 1)
		require.Positive(b, flushes.Load())
	})
}

func TestHandoverAndReleaseFlush(t *testing.T) {
	for name, end := range map[string]func(*bed, *clusterpool.Disk){
		"handover": func(b *bed, d *clusterpool.Disk) { b.handOver(d, b.arrive("b"), "b") },
		"release":  func(b *bed, d *clusterpool.Disk) { require.NoError(b, d.Close()) },
	} {
		t.Run(name, func(t *testing.T) {
			inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
				d := b.createWritten("a")
				b.putCached(d, 2)
				end(b, d)
				b.expectStable(x, 2)
				b.expectStable(y, 2)
			})
		})
	}
}

// openPort returns a port of node a to the LUN x, and an offset beyond all slabs in use.
func (b *bed) openPort() (*route.Port, uint64) {
	return b.nodes["a"].Router(b.lun(x).ID).Open(func(*catalog.State) bool { return true }), 8 << 20
}

// Its volume may have another owner afterwards, without a fence.
func TestSettledPortRepeatsNothing(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		port, at := b.openPort()
		require.NoError(b, block.WriteAt(port, filled(2), at))
		port.Freeze()
		ctx, cancel := context.WithTimeout(b.Context(), time.Second)
		defer cancel()
		require.NoError(b, port.Settle(ctx))
		b.luns[x].Corrupt(at, func(data []byte) { copy(data, filled(3)) })
		b.loseCache(x)
		time.Sleep(time.Minute)
		require.Equal(b, []uint64{at}, b.places(x, 3))
	})
}

func TestClosedPortRepeatsNothing(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		port, at := b.openPort()
		require.NoError(b, block.WriteAt(port, filled(2), at))
		require.NoError(b, port.Close())
		b.luns[x].Corrupt(at, func(data []byte) { copy(data, filled(3)) })
		b.loseCache(x)
		time.Sleep(time.Minute)
		require.Equal(b, []uint64{at}, b.places(x, 3))
	})
}

func TestKeptWritesTakeBoundedMemoryAndTime(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		port, at := b.openPort()
		account, data := b.nodes["a"].Account, make([]byte, megabyte)
		idle, count := account.Used(), b.countStabilizing(x)
		for range 2 * route.MaxKept / megabyte {
			require.NoError(b, block.WriteAt(port, data, at))
		}
		require.InDelta(b, 3, count.Load(), 1, "a flush at two thirds of the limit")

		b.setRules(x, func(c *pooltest.Command) (pooltest.Timing, bool) {
			return pooltest.Timing{Run: time.Second}, c.Op == block.Flush
		})
		for range 2 * route.MaxKept / megabyte {
			require.NoError(b, block.WriteAt(port, data, at))
		}
		require.EqualValues(b, route.MaxKept, account.Used()-idle, "the other writes have had FUA")
		time.Sleep(time.Minute)
		require.Equal(b, idle, account.Used())
	})
}
