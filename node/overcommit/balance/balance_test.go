package balance

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

const mib = 1 << 20

// guest is a model of Linux: its page cache takes what programs leave, its balloon follows at 64 MiB
// a second and gives way before a program is killed, and hot-added memory comes at once.
type guest struct {
	VM
	uses, cache uint64 // programs; the part of the page cache that is busy
	deflated    int    // how often the balloon had to give way
}

func newGuest(size, reserved, uses uint64) *guest {
	return &guest{uses: uses,
		Reserved: reserved, Size: size, Requested: size, Max: size, Buffer: 20, Weight: 100, Fresh: true, Deflates: true}
}

func (g *guest) second() {
	g.Size, g.Requested = max(g.Size, g.Last.Size), max(g.Requested, g.Last.Size)
	g.Balloon = min(g.Last.Balloon, g.Balloon+64*mib)
	if g.uses+g.Balloon > g.Size {
		g.Balloon, g.deflated = less(g.Size, g.uses), g.deflated+1
	}
	g.Resident = g.Size - g.Balloon
	g.Available = less(g.Resident, g.uses)
	g.Active = min(g.uses+g.cache, g.Resident)
}

// world is a node that reclaims while its guests hold more than it has.
type world struct {
	Node
	guests    []*guest
	reversals map[*guest]int // of the balloon's direction
	rising    map[*guest]bool
}

func newWorld(pool uint64, guests ...*guest) *world {
	return &world{Node{Pool: pool}, guests, map[*guest]int{}, map[*guest]bool{}}
}

func (w *world) run(d time.Duration) {
	for end := w.Now + d; w.Now < end; w.Now += time.Second {
		vms, lent := make([]VM, len(w.guests)), uint64(0)
		for i, g := range w.guests {
			g.second()
			vms[i], lent = g.VM, lent+less(g.Resident, g.Reserved)
		}
		w.Free = max(less(w.Pool, lent), w.Pool/25) // the host pages the rest
		w.Reclaiming = w.Free < w.Pool*6/100
		for i, p := range Balance(w.Node, vms) {
			g := w.guests[i]
			if up := p.Balloon > g.Last.Balloon; p.Balloon != g.Last.Balloon && up != w.rising[g] {
				w.rising[g] = up
				w.reversals[g]++
			}
			g.Last = p
		}
	}
}

func TestSharesAreWeightedMaxMin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.Uint64Range(0, 1<<44)
		n := Node{Pool: size.Draw(t, "pool")}
		vms := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) VM {
			return VM{
				Reserved: size.Draw(t, "reserved"), Size: 1 << 44, Active: size.Draw(t, "active"), Buffer: rapid.Uint64Range(0, 1000).Draw(t, "buffer"),
				Weight: rapid.Uint64Range(1, 10000).Draw(t, "weight"), Fresh: true, Available: rapid.Uint64().Draw(t, "a lie"), Balloon: rapid.Uint64().Draw(t, "another"),
			}
		}), 1, 8).Draw(t, "vms")
		plans := Balance(n, vms)
		var given, weights uint64
		for _, v := range vms {
			weights += v.Weight
		}
		short := false
		for i, p := range plans {
			v := vms[i]
			require.True(t, v.Reserved <= p.Target && p.Target <= p.Demand && p.Demand <= v.Size)
			given += p.Target - v.Reserved
			if p.Target < p.Demand {
				short = true
				require.GreaterOrEqual(t, p.Target-v.Reserved+weights, n.Pool/weights*v.Weight, "no lie of another takes its share")
			}
		}
		require.LessOrEqual(t, given, n.Pool)
		require.True(t, !short || n.Pool-given <= weights, "memory is left while a VM wants more")
	})
}

func TestConstantDemandConverges(t *testing.T) {
	idle, busy, cached := newGuest(2048*mib, 128*mib, 200*mib), newGuest(2048*mib, 128*mib, 1200*mib), newGuest(2048*mib, 128*mib, 100*mib)
	cached.cache = 600 * mib
	w := newWorld(2400*mib, idle, busy, cached)
	w.run(5 * time.Minute)
	before := []Plan{idle.Last, busy.Last, cached.Last}
	w.run(time.Hour)
	for i, g := range w.guests {
		require.Equal(t, []uint64{before[i].Target, before[i].Balloon}, []uint64{g.Last.Target, g.Last.Balloon})
		require.Equal(t, 1, w.reversals[g])
		require.GreaterOrEqual(t, g.Resident, (g.uses+g.cache)*6/5-mib, "its buffer stays")
		require.Zero(t, g.deflated)
	}
	require.Greater(t, idle.Balloon, uint64(1500*mib))
}

func TestSquareWavesCauseFewReversals(t *testing.T) {
	for _, period := range []time.Duration{2 * time.Second, 20 * time.Second, 45 * time.Second, 90 * time.Second} {
		g := newGuest(2048*mib, 128*mib, 0)
		w := newWorld(2000*mib, g, newGuest(4096*mib, 128*mib, 400*mib))
		w.guests[1].Deflates = false // it keeps the node short
		for w.Now < 2*time.Hour {
			g.uses = 900 * mib
			w.run(period)
			g.uses = 200 * mib
			w.run(period)
		}
		require.LessOrEqual(t, w.reversals[g], 26, "period %v", period) // two for each bar
	}
}

func TestBalloonInflatesOnlyWhenThatIsSafe(t *testing.T) {
	inflates := func(change func(*Node, *VM)) bool {
		g := newGuest(2048*mib, 128*mib, 200*mib)
		g.second()
		n := Node{Pool: 1000 * mib, Free: 30 * mib, Reclaiming: true}
		change(&n, &g.VM)
		return Balance(n, []VM{g.VM})[0].Balloon > 0
	}
	require.True(t, inflates(func(*Node, *VM) {}))
	for name, change := range map[string]func(*Node, *VM){
		"no shortage":       func(n *Node, _ *VM) { n.Reclaiming = false },
		"no frames":         func(n *Node, _ *VM) { n.Free = 10 * mib },
		"old statistics":    func(_ *Node, v *VM) { v.Fresh = false },
		"no deflate-on-OOM": func(_ *Node, v *VM) { v.Deflates = false },
		"swapped pages":     func(_ *Node, v *VM) { v.Swapped = 4096 },
		"nothing to gain":   func(_ *Node, v *VM) { v.Resident = 200 * mib },
		"all is used":       func(_ *Node, v *VM) { v.Available = 64 * mib },
	} {
		require.False(t, inflates(change), name)
	}
}

func TestDistressUndoesAndBars(t *testing.T) {
	for name, suffer := range map[string]func(*guest){
		"refaults": func(g *guest) { g.Refaulted += 8 * mib },
		"swap-ins": func(g *guest) { g.SwapIn += 8 * mib },
	} {
		g := newGuest(2048*mib, 128*mib, 200*mib)
		w := newWorld(100*mib, g)
		for _, bar := range []time.Duration{time.Minute, 2 * time.Minute} {
			w.run(10 * time.Second)
			require.NotZero(t, g.Last.Balloon, name)
			suffer(g)
			w.run(bar - time.Second)
			require.Zero(t, g.Last.Balloon, name)
		}
	}
}

func TestBalloonIsGivenBackWhenTheNodeHasRoom(t *testing.T) {
	g := newGuest(2048*mib, 128*mib, 200*mib)
	w := newWorld(500*mib, g)
	w.run(time.Minute)
	require.NotZero(t, g.Balloon)
	w.Pool = 4096 * mib
	w.run(2 * time.Second)
	require.Zero(t, g.Balloon)
}

func TestHotAddFollowsUseAndNeverShrinks(t *testing.T) {
	g := newGuest(512*mib, 512*mib, 100*mib)
	g.Max, g.CanHotAdd = 2048*mib, true
	w := newWorld(8192*mib, g)
	for ; g.uses < 1500*mib; g.uses += 50 * mib {
		w.run(time.Second)
		require.Greater(t, g.Size, g.uses)
		require.Less(t, g.Size, max(512*mib, g.uses*6/5)+2*hotAddStep)
	}
	grown := g.Last.Size
	g.uses = 100 * mib
	w.run(time.Hour)
	require.Equal(t, grown, g.Last.Size)
	g.uses = 4096 * mib
	w.run(time.Minute)
	require.Equal(t, g.Max, g.Size)
}
