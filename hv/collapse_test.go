package hv

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/virtio"
	vt "ringo/devices/virtio/virtiotest"
	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/memory/pagingtest"
	"ringo/x86/asm"
)

// The guests use the first half of the chunk at splitAt. The second holds zeros.
const (
	splitAt   = memory.GPA(2 << 20)
	halfChunk = 1 << 20
)

var splitData = bytes.Repeat([]byte("data"), halfChunk/4)

// splitVM is a halted VM, whose guest's accesses the test makes.
type splitVM struct {
	*testVM
	t       *testing.T
	dynamic bool
	at      memory.GPA
}

func newSplitVM(t *testing.T, dynamic bool) *splitVM {
	p := &testPager{}
	v := newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo2
		if dynamic {
			c.MemoryMax, c.Pager = 32<<20, func() (Pager, error) { return p, nil }
		}
	}, func(a *asm.Asm) { a.Hlt() })
	p.parts = pagingtest.New(v.host.arena)
	t.Cleanup(func() { v.close(t) })
	return &splitVM{v, t, dynamic, splitAt}
}

func (v *splitVM) write() { require.NoError(v.t, v.board.space.WriteAt(splitData, v.at)) }

// use accesses the data, and returns the size of its mapping.
func (v *splitVM) use() memory.PageSize {
	for g := v.at; g < v.at+halfChunk; g += 4096 {
		require.NoError(v.t, v.board.space.Demand(g, memory.Write))
	}
	m, _ := v.board.stage2.Lookup(v.at)
	return m.Size
}

// settlesAt checks the size of the mapping, and the content, after the guest has worked for a while.
func (v *splitVM) settlesAt(want memory.PageSize) {
	v.t.Helper()
	v.use()
	if v.dynamic {
		v.board.space.Reclaimer().Scan(false)
	}
	time.Sleep(time.Minute)
	require.Equal(v.t, want, v.use())
	got := make([]byte, 2*halfChunk)
	require.NoError(v.t, v.board.space.ReadAt(got, v.at))
	require.True(v.t, bytes.Equal(splitData, bytes.TrimRight(got, "\x00")))
}

// fragmented runs f while the host has only small frames, and checks that the guest gets those.
func (v *splitVM) fragmented(f func()) {
	arena := v.host.arena
	var held []memory.HPA
	for h, err := arena.Alloc(memory.Page2M); err == nil; h, err = arena.Alloc(memory.Page2M) {
		arena.Split(h)
		for at := h + 4096; at < h+2*halfChunk; at += 4096 {
			arena.Free(at, memory.Page4K)
		}
		held = append(held, h)
	}
	f()
	v.settlesAt(memory.Page4K)
	for _, h := range held {
		arena.Free(h, memory.Page4K)
	}
}

// migrate moves v to w. The chunk is rewritten after the first round.
func (v *splitVM) migrate(w *splitVM, postCopy bool) {
	t := v.t
	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	_, err = d.Copy(a)
	require.NoError(t, err)
	var rest *Remainder
	if postCopy {
		rest = d.StartPostCopy()
	}
	require.NoError(t, v.board.space.WriteAt(make([]byte, halfChunk), v.at+halfChunk))
	require.NoError(t, d.Freeze(t.Context()))
	_, err = d.Copy(a)
	require.NoError(t, err)
	state, err := d.State()
	require.NoError(t, err)
	if postCopy {
		m, err := a.StartPostCopy(rest.Ranges())
		require.NoError(t, err)
		defer func() {
			require.NoError(t, rest.Commit())
			require.Equal(t, memory.Page4K, w.use())
			for m.Left() != 0 {
				fetch(t, rest, m, m.Next(halfChunk))
			}
			m.Finish()
		}()
	}
	require.NoError(t, a.State(state))
	require.NoError(t, a.Activate(true))
}

func (v *splitVM) balloon() *vt.Driver { return v.driver(v.t, 26, 0, 4<<20) }

func (v *splitVM) send(d *vt.Driver, queue int, out, in []virtio.Buffer) {
	d.Queues[queue].Add(out, in)
	d.Queues[queue].Kick()
	time.Sleep(time.Second)
	_, _, ok := d.Queues[queue].Used()
	require.True(v.t, ok)
}

// inflate puts the unused half of the chunk into the balloon.
func (v *splitVM) inflate() (deflate func()) {
	var pages []byte
	for g := v.at + halfChunk; g < v.at+2*halfChunk; g += 4096 {
		pages = binary.LittleEndian.AppendUint32(pages, uint32(g>>12))
	}
	d := v.balloon()
	list := []virtio.Buffer{d.Put(pages)}
	v.send(d, 0, list, nil)
	v.settlesAt(memory.Page4K)
	return func() { v.send(d, 1, list, nil) }
}

// splits are the ways to small pages. Each returns the VM that then has the guest.
var splits = map[string]func(t *testing.T, v *splitVM) *splitVM{
	"cancelled migration or live snapshot": func(t *testing.T, v *splitVM) *splitVM {
		d, err := v.StartMigration(nil)
		require.NoError(t, err)
		v.settlesAt(memory.Page4K)
		require.NoError(t, d.Abort())
		return v
	},
	"pre-copy to a fragmented host": func(t *testing.T, v *splitVM) *splitVM {
		w := newSplitVM(t, v.dynamic)
		w.fragmented(func() { v.migrate(w, false) })
		return w
	},
	"post-copy": func(t *testing.T, v *splitVM) *splitVM {
		w := newSplitVM(t, v.dynamic)
		v.migrate(w, true)
		return w
	},
	"restore on a fragmented host": func(t *testing.T, v *splitVM) *splitVM {
		var saved bytes.Buffer
		require.NoError(t, v.Pause(t.Context()))
		require.NoError(t, v.Save(&saved, SaveOptions{Memory: true}))
		w := newSplitVM(t, v.dynamic)
		w.fragmented(func() { require.NoError(t, w.Restore(&saved)) })
		return w
	},
	"deflation": func(t *testing.T, v *splitVM) *splitVM {
		v.inflate()()
		return v
	},
	"deflation during a migration": func(t *testing.T, v *splitVM) *splitVM {
		deflate := v.inflate()
		d, err := v.StartMigration(nil)
		require.NoError(t, err)
		deflate()
		v.settlesAt(memory.Page4K)
		require.NoError(t, d.Abort())
		return v
	},
	"deflation beside a pinned page": func(t *testing.T, v *splitVM) *splitVM {
		deflate := v.inflate()
		pin, err := v.board.space.Pin(v.at, 1, false)
		require.NoError(t, err)
		defer pin.Release()
		deflate()
		v.settlesAt(memory.Page4K)
		return v
	},
	"report of half a chunk": func(t *testing.T, v *splitVM) *splitVM {
		v.send(v.balloon(), 3, nil, []virtio.Buffer{{GPA: v.at, Len: halfChunk}})
		v.write()
		return v
	},
	"report on a fragmented host": func(t *testing.T, v *splitVM) *splitVM {
		v.send(v.balloon(), 3, nil, []virtio.Buffer{{GPA: v.at, Len: 2 * halfChunk}})
		v.fragmented(v.write)
		return v
	},
}

func withSplitVM(t *testing.T, dynamic bool, f func(*testing.T, *splitVM)) {
	synctest.Test(t, func(t *testing.T) {
		v := newSplitVM(t, dynamic)
		require.NoError(t, v.Start())
		v.write()
		f(t, v)
	})
}

func TestLargePagesReturn(t *testing.T) {
	for name, split := range splits {
		for _, dynamic := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, dynamic %v", name, dynamic), func(t *testing.T) {
				withSplitVM(t, dynamic, func(t *testing.T, v *splitVM) { split(t, v).settlesAt(memory.Page2M) })
			})
		}
	}
}

func TestHotAddedMemoryGetsLargePages(t *testing.T) {
	withSplitVM(t, true, func(t *testing.T, v *splitVM) {
		d := v.driver(t, 26, 1, 4<<20)
		require.True(t, v.SetMemoryTargets(MemoryTargets{Size: 16 << 20}))
		response, _ := d.MemAsk(vt.MemPlug, hotBase, 1)
		require.Equal(t, vt.MemACK, response)
		v.at = hotBase
		v.fragmented(v.write)
		v.settlesAt(memory.Page2M)
	})
}

func TestNoCollapseUnderPressure(t *testing.T) {
	withSplitVM(t, true, func(t *testing.T, v *splitVM) {
		v.inflate()()
		v.board.space.Reclaimer().Scan(true)
		require.Zero(t, pagingtest.Collapse(v.board.space, 1))
		v.settlesAt(memory.Page2M)
	})
}

func TestCollapserSleepsWithoutWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		arena, err := memorytest.NewArena(8 << 20)
		require.NoError(t, err)
		defer arena.Close()
		space, err := memory.NewSpace(arena, nil, []memory.Slot{{Size: 2 * halfChunk}}, 0)
		require.NoError(t, err)
		defer space.Close()
		var readings atomic.Int64 // two for each step
		b := &board{space: space, meter: devices.NewMeter(func() uint64 {
			readings.Add(1)
			return 0
		}, 1e9, 100, nil)}
		defer b.startCollapser()()
		stepsInAnHour := func() int64 {
			time.Sleep(time.Hour)
			return readings.Swap(0) / 2
		}
		require.NoError(t, space.Populate(0, 1))
		require.NoError(t, space.Discard(0, 4096))
		pin, err := space.Pin(0, 1, false)
		require.NoError(t, err)
		require.Less(t, stepsInAnHour(), int64(20), "retries back off")
		pin.Release()
		require.NotZero(t, stepsInAnHour())
		require.Zero(t, stepsInAnHour())
	})
}
