package clusterpool_test

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
	"ringo/testkit/tier"
)

// metadata returns the kind of metadata that a command writes; empty for anything else.
func metadata(c *pooltest.Command) string {
	const size = slab.Size(slab.MinSize)
	switch {
	case c.Op != block.Write || c.Length > 64*blockSize:
		return ""
	case bytes.HasPrefix(c.Head(), []byte("RINGO")):
		return string(c.Head()[:8])
	case c.Length == blockSize && (c.Offset-size.Offset(0))%uint64(size) == slab.BitmapOffset:
		return "bitmap"
	}
	return ""
}

// script has the node a write each kind of metadata. It stops at the first error, and returns the fill
// of each block whose write was answered.
func (b *bed) script() (written map[uint64]byte) {
	p, written := b.pool("a"), map[uint64]byte{}
	if p.Create("v", volumeSize) != nil {
		return written
	}
	d, err := p.OpenForVM("v", haVM("v"), clusterpool.Definition{Text: "name: v"})
	if err != nil {
		return written
	}
	defer d.Close()
	put := func(offset uint64) bool {
		fill := byte(1 + len(written))
		ok := block.Do(d, &block.Request{Op: block.Write, FUA: true, Offset: offset, Length: 256 << 10, Pieces: [][]byte{bytes.Repeat([]byte{fill}, 256<<10)}}) == nil
		if ok {
			written[offset] = fill
		}
		return ok
	}
	snapshot := func() bool {
		c, err := p.Capture(pool.Pair{Volume: "v", Snapshot: "v@1"})
		return err == nil && c.Commit() == nil
	}
	copies := func(n int) bool {
		err := p.SetCopies("v", n)
		time.Sleep(5 * time.Second)
		return err == nil
	}
	_ = put(0) && put(1<<20) && snapshot() && put(2<<20) && copies(1) && put(3<<20) && copies(2) && put(4<<20)
	return written
}

// TestPowerCutAtEachMetadataWrite cuts the owner's power at one such write after the other, which is
// lost or has landed. Then either the cluster goes on, or another adopts the LUNs.
func TestPowerCutAtEachMetadataWrite(t *testing.T) {
	kinds := map[string]int{}
	for at, more := 0, true; more; at++ {
		for variant := range 4 {
			if !tier.Soak() && variant != at%4 {
				continue
			}
			t.Run(fmt.Sprint(at, "/", variant), func(t *testing.T) {
				inBed(t, pooltest.Tgt, 2, mirrored, func(b *bed) {
					kind := b.cutAndRecover(at, variant&1 != 0, variant&2 != 0)
					kinds[kind]++
					more = kind != ""
				})
			})
		}
	}
	t.Log(kinds)
	for _, kind := range []string{"RINGOSLB", "RINGOLEG", "RINGOPOL", "RINGOJNL", "bitmap"} {
		require.NotZero(t, kinds[kind], kind)
	}
}

func (b *bed) cutAndRecover(at int, lands, adopt bool) (kind string) {
	var mu sync.Mutex // protects at and kind
	for _, lun := range mirrored {
		b.setRules(lun, func(c *pooltest.Command) (t pooltest.Timing, ok bool) {
			mu.Lock()
			defer mu.Unlock()
			if c.Node != "a" || metadata(c) == "" {
				return t, false
			}
			at--
			if at != -1 {
				return t, false
			}
			kind = metadata(c)
			time.AfterFunc(time.Microsecond, func() { b.powerCut("a") })
			if lands {
				return pooltest.Timing{Answer: never}, true
			}
			return pooltest.Timing{Send: never}, true
		})
	}
	written := b.script()
	b.powerCut("a")
	next, node := b, "b"
	if adopt {
		b.Close()
		next, node = b.adopt(mirrored...), "n"
	} else {
		b.Cluster.Log.Reset("a")
		b.Cluster.Log.MoveVMs(map[string]string{"v": ""}, false)
	}
	next.await("a pool at rest", 2*time.Minute, func() bool {
		for _, v := range next.state().Volumes {
			if v.Owner != "" || v.Unequal || len(v.Legs) != v.Copies || v.Count(catalog.Current) != v.Copies {
				return false
			}
		}
		return true
	})
	next.check(node)
	if len(written) > 0 {
		d := next.open(node, "v")
		for offset, fill := range written {
			next.expect(d, offset, fill)
		}
	}
	mu.Lock()
	defer mu.Unlock()
	return kind
}
