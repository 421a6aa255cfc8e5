package nodesim

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/node/snapshot"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/testkit/tier"
)

// The tests of this file measure simulated time: the timeouts, and the round trips of 2 ms between nodes
// and of arrayTime to an array. Computing takes no time. "make bench" prints their figures.

const arrayTime = 200 * time.Microsecond

// figure logs a time, and fails above its limit.
func (w *world) figure(what string, took, limit time.Duration) {
	w.t.Logf("%-66s %9v  (limit %v)", what, took.Round(100*time.Microsecond), limit)
	if took > limit {
		w.t.Fail()
	}
}

// startOn starts a protected VM on a machine, with a volume of its name unless the size is 0. Afterwards
// any node may have it.
func (w *world) startOn(m *machine, name string, size uint64) *guest {
	v := state.VM{Name: name, Definition: "name: " + name + "\nmemory: 2M\nkernel: talk\n", On: true, Nodes: []string{m.name}}
	if size > 0 {
		require.NoError(w.t, m.pool().Create(name, size))
		v.Definition += "disks: [{volume: " + onPool(name).Volume + "}]\n"
	}
	g, member := &guest{w: w, name: name}, m.up.Load().member
	require.NoError(w.t, member.Define(w.t.Context(), v))
	g.await(time.Millisecond)
	v.Nodes, v.Version = nil, 1
	require.NoError(w.t, member.Define(w.t.Context(), v))
	return g
}

// await waits until the guest's VM runs.
func (g *guest) await(every time.Duration) instance {
	for end := time.Now().Add(recoveryTime); ; time.Sleep(every) {
		if all := g.running(); len(all) > 0 {
			return all[0]
		}
		require.True(g.w.t, time.Now().Before(end), "%s does not run", g.name)
	}
}

// timeToWrite is how long it takes until each of the VMs runs and has flushed a write.
func timeToWrite(guests ...*guest) time.Duration {
	began := time.Now()
	var all sync.WaitGroup
	for _, g := range guests {
		all.Go(func() {
			for ; time.Since(began) < recoveryTime; time.Sleep(10 * time.Millisecond) {
				i := g.await(20 * time.Millisecond)
				done := make(chan error, 1)
				go func() {
					d := i.vm.Backends().Disk(0)
					err := block.WriteAt(d, g.encode(1), 0)
					if err == nil {
						err = block.Sync(d)
					}
					done <- err
				}()
				for waiting := true; waiting && i.runs(); {
					select {
					case err := <-done:
						waiting = false
						if err == nil {
							return
						}
					case <-time.After(20 * time.Millisecond):
					}
				}
			}
		})
	}
	all.Wait()
	return time.Since(began)
}

func TestFigureNodeLost(t *testing.T) {
	vms := tier.Pick(10, 200, 200)
	for i, role := range []string{"leader", "follower"} {
		scenario(t, layout{kind: twoArrays, nodes: 3, memory: 1 << 30, latency: arrayTime}, func(t *testing.T, w *world) {
			w.growArrays((128 + 8*vms) * mib)
			var guests []*guest
			for n := range vms {
				guests = append(guests, w.startOn(w.machines[i], fmt.Sprint("vm", n), 8*mib))
			}
			timeToWrite(guests...)
			w.machines[i].cutPower()
			w.figure(fmt.Sprintf("the %s is lost, until its %d VMs have written elsewhere", role, vms), timeToWrite(guests...), 6*time.Second)
		})
	}
}

// growArrays gives the pool more slabs, of the size that it has.
func (w *world) growArrays(size int) {
	const capacityChanged = 0x2a09
	for _, target := range w.targets[firstPoolArray:] {
		target.Unit.Resize(size)
		target.Attention(capacityChanged)
	}
	for _, m := range w.machines { // only a command brings the unit attention
		require.NoError(w.t, m.pool().Create("by-"+m.name, mib))
	}
	time.Sleep(10 * time.Second)
	all, _ := w.machines[0].pool().Space()
	require.Greater(w.t, all, uint64(size)*9/10)
}

func TestFigureStorageLost(t *testing.T) {
	tier.Long(t)
	measure := func(l layout, what string, limit time.Duration, f func(*world, *machine) func()) {
		l.latency = arrayTime
		var worst time.Duration
		for i := range 2 { // the first leads
			scenario(t, l, func(t *testing.T, w *world) {
				guests := []*guest{w.startOn(w.machines[0], "first", 8*mib), w.startOn(w.machines[1], "second", 8*mib)}
				timeToWrite(guests...)
				time.Sleep(5 * time.Second)
				timeToWrite(guests...)
				defer f(w, w.machines[i])()
				if worst = max(worst, timeToWrite(guests...)); i == 1 || worst > limit {
					w.figure(what+", until the VMs write again", worst, limit)
				}
			})
		}
	}
	measure(layout{kind: oneArray, nodes: 3}, "a node loses all paths", 6*time.Second, (*world).bothPaths)
	measure(layout{kind: ownDisks, nodes: 2, witness: true}, "a node with copies on its disk is lost", 6*time.Second, func(_ *world, m *machine) func() {
		m.cutPower()
		return func() {}
	})
	for _, roundTrip := range []time.Duration{5 * time.Millisecond, 150 * time.Millisecond} {
		l, apart := layout{kind: twoArrays, nodes: 4, witness: true, roundTrip: roundTrip}, fmt.Sprintf("sites %v apart: ", roundTrip)
		measure(l, apart+"an array is lost", 10*time.Second, func(w *world, m *machine) func() { return w.turnOff(int(m.name[0] - 'a')) })
		measure(l, apart+"a site is lost", 10*time.Second, (*world).siteLoss)
	}
}

func TestFigureMigration(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3, latency: arrayTime}, func(t *testing.T, w *world) {
		const tick = 20 * time.Microsecond
		from, to := w.machines[0], w.machines[1]
		downtime := func(g *guest) time.Duration {
			source := g.await(tick)
			w.background(func() { w.must(from, http.MethodPost, "/v1/vms/"+g.name+"/move", v1.Move{To: to.name}) })
			for source.runs() {
				time.Sleep(tick)
			}
			frozen := time.Now()
			require.Same(t, to, g.await(tick).on)
			return time.Since(frozen)
		}
		without := downtime(w.startOn(from, "diskless", 0))
		g := w.startOn(from, "mirrored", 8*mib)
		timeToWrite(g)
		// A first write leaves the freeze a journal to commit.
		require.NoError(t, block.WriteAt(g.await(tick).vm.Backends().Disk(0), g.encode(1), 4*mib))
		w.figure(fmt.Sprintf("a mirrored volume adds to a migration's downtime of %v", without), downtime(g)-without, 5*time.Millisecond)
		w.figure("the first write after the migration takes", timeToWrite(g), 10*time.Millisecond)
	})
}

func TestFigureSnapshotAndClone(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3, latency: arrayTime}, func(t *testing.T, w *world) {
		const size = 1 << 40
		m := w.machines[1] // a follower, whose commits take longer
		timed := func(what string, limit time.Duration, f func() error) {
			began := time.Now()
			require.NoError(t, f())
			w.figure(what, time.Since(began), limit)
		}
		g := w.startOn(m, "large", size)
		for at := uint64(0); at < size; at += size / 16 {
			require.NoError(t, block.WriteAt(g.await(latency).vm.Backends().Disk(0), g.encode(1), at))
		}
		timed("snapshot of a mirrored volume of 1 TiB", 50*time.Millisecond, func() error {
			c, err := m.pool().Capture(pool.Pair{Volume: "large", Snapshot: "large@one"})
			if err != nil {
				return err
			}
			return c.Commit()
		})
		timed("snapshot of its VM, without memory", 50*time.Millisecond, func() error {
			return m.up.Load().node.Snapshots.Take(t.Context(), "large", "two", snapshot.Options{DisksOnly: true})
		})
		w.must(m, http.MethodPost, "/v1/vms/large/stop", nil)
		require.NoError(t, m.pool().Seal("large"))
		timed("linked clone of it", 200*time.Millisecond, func() error { return m.pool().Copy("large", "clone", pool.CopyOptions{}) })
	})
}
