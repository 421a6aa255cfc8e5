package mem_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/devices/devtest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/mem"
	vt "ringo/devices/virtio/virtiotest"
	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/memory/pagingtest"
	"ringo/snapshot"
)

const (
	mib   = 1 << 20
	base  = memory.GPA(4 << 30)
	block = 2 * mib
	size  = 4 << 30 // of the region
	limit = 3 << 30
)

type rig struct {
	*vt.Driver
	mem     *mem.Mem
	backing uint64 // the most that may be plugged
}

func config(limit uint64) mem.Config {
	return mem.Config{Name: "mem", Region: memory.Range{GPA: base, Size: size}, Limit: limit}
}

type testingT interface {
	require.TestingT
	vt.T
	Cleanup(func())
}

func newRig(t testingT) *rig {
	arena, err := memorytest.NewArena(4 * vt.Size)
	require.NoError(t, err)
	r, b := &rig{backing: size}, pagingtest.New(arena).Backing()
	b.Resize = func(plugged uint64) error {
		if plugged > r.backing {
			return errors.New("no backing")
		}
		return nil
	}
	space, err := memory.NewDynamicSpace(b, nil, []memory.Slot{{Name: "ram", Size: vt.Size}, {Name: "hot", GPA: base, Size: size, Hotplug: true}})
	require.NoError(t, err)
	g := vt.NewOn(t, space)
	r.mem, err = mem.New(g.Host(), config(limit))
	require.NoError(t, err)
	r.Driver = g.Plug(1, r.mem.Device)
	r.Start(^uint64(0), 16)
	t.Cleanup(func() {
		r.Reset()
		require.NoError(t, errors.Join(space.Close(), arena.Close()))
	})
	return r
}

func (r *rig) ask(kind uint16, at memory.GPA, blocks uint16) int {
	response, _ := r.MemAsk(kind, at, blocks)
	return response
}

func (r *rig) answered() bool {
	_, _, ok := r.Queues[0].Used()
	return ok
}

func TestConfiguration(t *testing.T) {
	r := newRig(t)
	require.NotZero(t, r.Features&2, "unplugged memory is inaccessible")
	r.mem.Request(3 * mib)
	r.mem.Request(4 * mib)
	require.Equal(t, 1, r.ConfigInterrupts())
	require.Equal(t, vt.MemACK, r.ask(vt.MemPlug, base, 1))
	var got []uint64
	for off := uint64(0); off < 56; off += 8 {
		got = append(got, r.Config64(off))
	}
	require.Equal(t, []uint64{block, 0, uint64(base), size, size, block, 4 * mib}, got)
	require.Zero(t, r.ConfigInterrupts())
	r.mem.Request(^uint64(0))
	require.EqualValues(t, limit, r.Config64(vt.MemRequested))
}

// TestModel compares the answers with the device requirements of section 5.15.6, for blocks at both
// ends of the region and beside it.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, plugged, requested := newRig(t), map[memory.GPA]bool{}, 0
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			if rapid.IntRange(0, 5).Draw(t, "host") == 0 {
				requested = rapid.IntRange(0, 12).Draw(t, "requested")
				r.mem.Request(uint64(requested) * block)
				r.backing = rapid.SampledFrom([]uint64{size, 3 * block}).Draw(t, "backing")
			}
			kind := rapid.SampledFrom([]uint16{0, 0, 0, 0, 1, 1, 1, 3, 3, 2, 4}).Draw(t, "kind")
			at := rapid.SampledFrom([]memory.GPA{base, base, base + size - 4*block, base + 4096, 0, 1<<64 - 4*block}).Draw(t, "near")
			at += memory.GPA(rapid.IntRange(-1, 4).Draw(t, "block") * block)
			n := rapid.IntRange(0, 4).Draw(t, "blocks")
			have, valid := 0, n > 0 && at%block == 0
			for i := range memory.GPA(n) {
				valid = valid && at+i*block >= base && at+i*block < base+size
				if plugged[at+i*block] {
					have++
				}
			}
			want, state := vt.MemACK, 0
			switch {
			case kind == vt.MemUnplugAll:
				clear(plugged)
			case kind > 3 || !valid || kind == vt.MemPlug && have > 0 || kind == vt.MemUnplug && have < n:
				want = vt.MemError
			case kind == vt.MemState && have < n:
				state = 1 + min(have, 1)
			case kind == vt.MemPlug && len(plugged)+n > requested:
				want = vt.MemNACK
			case kind == vt.MemPlug && uint64(len(plugged)+n)*block > r.backing:
				want = vt.MemBusy
			case kind != vt.MemState:
				for i := range memory.GPA(n) {
					plugged[at+i*block] = true
					if kind == vt.MemUnplug {
						delete(plugged, at+i*block)
					}
				}
			}
			response, got := r.MemAsk(kind, at, uint16(n))
			require.Equal(t, []int{want, state}, []int{response, got})
			require.EqualValues(t, len(plugged)*block, r.Config64(vt.MemPlugged))
			for g := range plugged {
				require.True(t, r.Hotplug().Plugged(g))
			}
		}
	})
}

func TestOnlyTheMachinesResetUnplugs(t *testing.T) {
	r := newRig(t)
	r.mem.Request(block)
	require.ErrorIs(t, r.WriteAt([]byte{1}, base), memory.ErrNotRAM)
	require.Equal(t, vt.MemACK, r.ask(vt.MemPlug, base, 1))
	require.NoError(t, r.WriteAt([]byte{1}, base))
	r.Start(0, 16)
	require.Equal(t, []byte{1}, r.Get(virtio.Buffer{GPA: base, Len: 1}))

	used := r.Used()
	r.mem.UnplugAll()
	require.Equal(t, []uint64{0, 0, used - block}, []uint64{r.Config64(vt.MemPlugged), r.mem.Requested(), r.Used()})
}

func TestLargeUnplugTakesTurns(t *testing.T) {
	for _, kind := range []uint16{vt.MemUnplug, vt.MemUnplugAll} {
		r := newRig(t)
		r.mem.Request(limit)
		require.Equal(t, vt.MemACK, r.ask(vt.MemPlug, base, limit/block))
		response := r.MemSubmit(kind, base, limit/block)
		require.False(t, r.answered())
		require.GreaterOrEqual(t, r.Config64(vt.MemPlugged), uint64(limit-256*mib))
		r.Clock.Advance(time.Second)
		require.True(t, r.answered())
		require.Equal(t, make([]byte, 10), r.Get(response))
		require.Zero(t, r.Config64(vt.MemPlugged))
	}
}

// halfUnplugged has an unplug of two blocks wait for the second, which is pinned.
func halfUnplugged(t *testing.T) (r *rig, response virtio.Buffer, pin memory.Pinned) {
	r = newRig(t)
	r.mem.Request(3 * block)
	require.Equal(t, vt.MemACK, r.ask(vt.MemPlug, base, 3))
	pin, err := r.Pin(base+block, 4096, true)
	require.NoError(t, err)
	response = r.MemSubmit(vt.MemUnplug, base, 2)
	r.Clock.Advance(time.Second)
	require.False(t, r.answered(), "a refusal would have the guest use the first block")
	return r, response, pin
}

func TestUnplugWaitsForPins(t *testing.T) {
	r, response, pin := halfUnplugged(t)
	pin.Release()
	r.Clock.Advance(time.Second)
	require.True(t, r.answered())
	require.EqualValues(t, vt.MemACK, r.Get(response)[0])
	require.Equal(t, vt.MemError, r.ask(vt.MemUnplug, base, 2))

	r, _, pin = halfUnplugged(t)
	r.Start(0, 16)
	require.Equal(t, vt.MemBusy, r.ask(vt.MemUnplugAll, 0, 0))
	require.EqualValues(t, block, r.Config64(vt.MemPlugged))
	pin.Release()
	require.Equal(t, vt.MemACK, r.ask(vt.MemUnplugAll, 0, 0))
}

func restore(t *testing.T, from, to snapshot.Snapshotter) error {
	return to.Restore(from.Schema(), snapshot.NewDecoder(from.Schema(), devtest.State(t, from)))
}

func TestUnplugGoesOnAfterRestore(t *testing.T) {
	r, response, pin := halfUnplugged(t)
	require.NoError(t, r.mem.Pause(t.Context()))
	other := newRig(t)
	require.NoError(t, other.mem.Pause(t.Context()))
	devtest.Golden(t, "testdata/blocks-1", r.mem.Blocks(), other.mem.Blocks())
	devtest.Golden(t, "testdata/state-1", r.mem, other.mem)

	ram := r.Get(virtio.Buffer{Len: vt.Size})
	pin.Release()
	require.NoError(t, other.WriteAt(ram, 0))
	require.NoError(t, other.WriteAt([]byte{0xFF}, response.GPA))
	require.NoError(t, other.mem.Resume())
	other.Clock.Advance(time.Second)
	require.EqualValues(t, vt.MemACK, other.Get(response)[0])
	require.EqualValues(t, block, other.Config64(vt.MemPlugged))
}

func TestRestoreOfBlocks(t *testing.T) {
	r, other := newRig(t), newRig(t)
	r.mem.Request(limit)
	require.Equal(t, vt.MemACK, r.ask(vt.MemPlug, base+block, 2))
	require.NoError(t, other.WriteROM([]byte{1, 2}, base+block-1))
	other.backing = block
	require.ErrorContains(t, restore(t, r.mem.Blocks(), other.mem.Blocks()), "4 MiB of hot-added memory")
	other.backing = 2 * block
	require.NoError(t, restore(t, r.mem.Blocks(), other.mem.Blocks()))
	require.Equal(t, []bool{false, true, true}, []bool{other.Hotplug().Plugged(base), other.Hotplug().Plugged(base + block), other.Hotplug().Plugged(base + 2*block)})
	require.Equal(t, []byte{2}, other.Get(virtio.Buffer{GPA: base + block, Len: 1}))

	smaller, err := mem.New(other.Host(), config(limit-block))
	require.NoError(t, err)
	require.ErrorContains(t, restore(t, r.mem.Blocks(), smaller.Blocks()), "memory-max was 3072 MiB above memory")
}

func TestShortRequestStopsTheDevice(t *testing.T) {
	for _, sizes := range [][2]int{{23, 10}, {24, 9}} {
		r := newRig(t)
		r.Queues[0].Add([]virtio.Buffer{r.Room(sizes[0])}, []virtio.Buffer{r.Room(sizes[1])})
		r.Queues[0].Kick()
		require.NotZero(t, r.Common(vt.Status, 1)&virtio.StatusNeedsReset)
	}
}
