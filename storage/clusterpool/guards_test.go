package clusterpool_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
)

func TestRouteStaysOpenWhileItsEvictionFails(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.luns[x].SetAbortLimit(time.Second)
		b.luns[x].StallWrite()
		startWrite(d, 0, 2)
		b.isolate("a", true)
		b.move("b", false)
		time.Sleep(20 * time.Second)
		require.NotEmpty(b, b.lun(x).Retired, "the last owner's write is still running")
		b.luns[x].FinishWrite()
		b.await("the end of the route", time.Minute, func() bool { return len(b.lun(x).Retired) == 0 })
	})
}

func TestPeerClosesNoUndrainedRouteAlongWithADirectOne(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		peer := b.redirect("a", x)
		third := map[string]string{"b": "c", "c": "b"}[peer]
		b.create(third, "w")
		b.setRules(x, firstWrite(fillHead(2), pooltest.Timing{Send: 500 * time.Millisecond}))
		startWrite(d, 0, 2)
		b.powerCut("a")
		b.powerCut(third)
		b.Cluster.Log.MoveVMs(map[string]string{"w": peer}, false)
		b.stays(b.failOver(peer), nothing)
	})
}

// A key that goes without an abort counts as one without commands.
func TestNodeSweepsOnlyItsOwnKeys(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		time.Sleep(5 * time.Second)
		before := b.lun(x).Last
		for _, node := range []string{"a", "c"} {
			b.redirect(node, x)
			b.luns[x].SetCut(node, false)
			b.await("a direct route", 2*time.Minute, func() bool { return b.lun(x).Routes[node].Via == "" })
		}
		time.Sleep(5 * time.Second)
		require.Equal(b, before["b"], b.lun(x).Last["b"])
		require.Len(b, b.luns[x].Fences().Keys, 3)
	})
}

func TestSecondVMOfANodeGetsNoVolumeOfTheFirst(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		b.create("a", "v")
		other := catalog.Holder{Kind: catalog.LocalVM, Name: "v"}
		_, err := b.pool("a").OpenForVM("v", other, clusterpool.Definition{})
		require.ErrorContains(b, err, "in use")
		b.move("b", false) // the VM is about to start there
		_, err = b.pool("b").OpenForVM("v", other, clusterpool.Definition{})
		require.ErrorContains(b, err, "in use")
	})
}

// After a Freeze that succeeds, the next owner fences nothing.
func TestFreezeFailsUnlessAllVolumesAreAtRest(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		freeze := func(disks ...*clusterpool.Disk) error {
			ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
			defer cancel()
			for _, d := range disks {
				defer d.Thaw()
			}
			return clusterpool.Freeze(ctx, disks)
		}
		d := b.create("a", "v")
		require.NoError(b, b.pool("a").Create("w", volumeSize))
		second, err := b.pool("a").OpenForVM("w", haVM("v"), clusterpool.Definition{})
		require.NoError(b, err)
		b.disks = append(b.disks, second)
		require.NoError(b, freeze())
		require.NoError(b, freeze(d, second))
		require.ErrorContains(b, freeze(d), "not released yet")

		require.NoError(b, block.WriteAt(second, filled(1), 0)) // its map is not committed yet
		b.luns[x].SetBroken(true)
		require.Error(b, freeze(d, second))
		b.luns[x].SetBroken(false)
	})
}

// An adoption goes by the headers alone.
func TestNextOwnerRewritesAHeaderThatDiffers(t *testing.T) {
	for leg := range 2 {
		inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
			require.NoError(b, b.create("a", "v").Close())
			b.await("the release", time.Minute, func() bool { return b.volume("v").Owner == "" })
			g := b.volume("v").Legs[leg]
			lun, done, err := b.luns.Open(b.Context(), "stranger", b.state().LUNs[g.Runs[0].LUN], 0)
			require.NoError(b, err)
			defer done()
			at := slab.Size(b.state().Pools["p"].Slab).Offset(g.Runs[0].First)
			head := make([]byte, slab.BitmapOffset)
			require.NoError(b, block.ReadAt(lun, head, at))
			head[30], head[len(head)/2+30] = ^head[30], ^head[len(head)/2+30] // both slots
			require.NoError(b, errors.Join(lun.Register(b.Context(), 99), block.WriteAt(lun, head, at)))
			b.open("a", "v")
			now := make([]byte, len(head))
			require.NoError(b, block.ReadAt(lun, now, at))
			require.False(b, bytes.Equal(head, now))
			require.Equal(b, 2, b.volume("v").Count(catalog.Current))
		})
	}
}
