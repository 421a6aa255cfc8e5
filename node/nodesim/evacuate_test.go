package nodesim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/catalog"
)

const (
	smallDisk    = 32 * mib
	poolRequests = "/v1/pools/" + poolName
)

// onTwoNodes runs a test with two nodes, their own disks and a witness. A mirrored HA VM runs on a, and the volume
// "idle" is unused.
func onTwoNodes(t *testing.T, test func(t *testing.T, w *world, a, b *machine, g *guest)) {
	scenario(t, layout{kind: ownDisks, nodes: 2, witness: true, lunSize: smallDisk}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		g := w.protectedGuest(a, mirroredVM, 2)
		require.NoError(t, a.pool().CreateWith("idle", mib, 2))
		test(t, w, a, b, g)
	})
}

func (m *machine) healthProblems() string {
	var n v1.Node
	require.NoError(m.w.t, m.api.Do(m.w.t.Context(), http.MethodGet, "/v1/node", client.Any, nil, &n))
	return strings.Join(n.Health.Problems, "\n")
}

func (m *machine) changeDisks(verb string, body any) {
	m.w.t.Helper()
	m.w.logf("%s is asked to %s %+v", m.name, verb, body)
	require.NoError(m.w.t, m.api.Do(m.w.t.Context(), http.MethodPost, poolRequests+"/"+verb, "", body, nil))
}

// awaitMirrors waits until both volumes have two copies, and no more, and the pool has so many disks.
func (m *machine) awaitMirrors(limit time.Duration, disks int) {
	m.w.t.Helper()
	done := func() bool {
		return len(m.pools().State().LUNs) == disks && !slices.ContainsFunc([]string{mirroredVM, "idle"}, func(name string) bool {
			v := m.volume(name)
			return m.pools().AvailableCopies(v) != 2 || v.Count(catalog.Current, catalog.Stale, catalog.Empty) != 2
		})
	}
	for end := time.Now().Add(limit); !done(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			require.FailNow(m.w.t, "the pool has not healed", m.healthProblems())
		}
	}
}

// refit restarts a machine after a change of its hardware.
func (m *machine) refit(change func()) {
	m.cutPower()
	change()
	m.start()
	time.Sleep(20 * time.Second)
}

// swapDisk puts a blank disk into the slot of the pool's.
func (m *machine) swapDisk() {
	m.refit(func() {
		m.disks[2] = newDisk(smallDisk, 1)
		m.hardware.Host.Disks[3].Disk = abortableDisk{m.disks[2]}
	})
}

func TestSwappedDiskIsRebuiltAfterPoolAdd(t *testing.T) {
	onTwoNodes(t, func(t *testing.T, w *world, a, b *machine, g *guest) {
		b.swapDisk()
		require.Contains(t, a.healthProblems(), "ringoctl pool replace shared b:sdd NEW")
		w.must(a, http.MethodPost, poolRequests+"/add", v1.AddLUN{LUN: "b:sdd"})
		time.Sleep(5 * time.Second)
		require.Regexp(t, `takes its place: ringoctl pool replace shared b:sdd#[0-9a-f]{6}`, a.healthProblems())
		a.awaitMirrors(11*time.Minute, 3)
		require.Contains(t, a.healthProblems(), "it holds no copies; take it out with: ringoctl pool remove shared b:sdd#")
		w.must(a, http.MethodPost, poolRequests+"/remove", v1.RemoveLUN{LUN: "b:sdd"})
		a.cutPower()
		w.mustWrite(recoveryTime, g)
	})
}

func TestDeadDiskIsReplacedUnderItsName(t *testing.T) {
	for _, added := range []bool{false, true} {
		t.Run(fmt.Sprint("added before: ", added), func(t *testing.T) {
			onTwoNodes(t, func(t *testing.T, w *world, a, b *machine, g *guest) {
				require.ErrorContains(t, a.api.Do(t.Context(), http.MethodPost, poolRequests+"/replace", "", v1.ReplaceLUN{LUN: "b:sdd"}, nil), "name the successor")
				b.swapDisk()
				if added {
					w.must(a, http.MethodPost, poolRequests+"/add", v1.AddLUN{LUN: "b:sdd"})
					time.Sleep(5 * time.Second)
				}
				a.changeDisks("replace", v1.ReplaceLUN{LUN: "b:sdd"})
				a.awaitMirrors(time.Minute, 2)
				require.NotContains(t, a.healthProblems(), poolName)
				a.cutPower()
				w.mustWrite(recoveryTime, g)
			})
		})
	}
}

// delayedDisk answers each request after a delay.
type delayedDisk struct {
	abortableDisk
	delay *atomic.Int64
}

func (d delayedDisk) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		time.AfterFunc(time.Duration(d.delay.Load()), func() { d.abortableDisk.Submit(queue, []*block.Request{r}) })
	}
}

func TestReplacementSurvivesPowerCuts(t *testing.T) {
	for _, cut := range []string{"a", "b", "ab"} {
		t.Run(cut, func(t *testing.T) {
			onTwoNodes(t, func(t *testing.T, w *world, a, b *machine, g *guest) {
				var delay atomic.Int64
				b.refit(func() {
					b.disks = append(b.disks, newDisk(smallDisk, 1))
					b.hardware.Host.Disks = append(b.hardware.Host.Disks, hostdisk.Disk{Name: "sde", Driver: "ram", Disk: delayedDisk{abortableDisk{b.disks[3]}, &delay}})
				})
				a.awaitMirrors(time.Minute, 2)
				delay.Store(int64(20 * time.Millisecond))
				a.changeDisks("replace", v1.ReplaceLUN{LUN: "b:sdd", New: "b:sde"})
				for !slices.ContainsFunc(a.volume(mirroredVM).Legs, func(g catalog.Leg) bool { return g.Resync != nil && g.Resync.Total > 0 }) {
					require.Len(t, a.pools().State().LUNs, 3, "the replacement has ended unseen")
					time.Sleep(10 * time.Millisecond)
				}
				delay.Store(0)
				off := slices.DeleteFunc([]*machine{a, b}, func(m *machine) bool { return !strings.Contains(cut, m.name) })
				for _, m := range off {
					m.cutPower()
				}
				time.Sleep(10 * time.Second)
				for _, m := range off {
					m.start()
				}
				w.mustWrite(recoveryTime, g)
				time.Sleep(20 * time.Second)
				a.awaitMirrors(2*time.Minute, 2)
				require.Equal(t, "b:sde", a.pools().State().LUNsOf(poolName)[1].String())
				a.cutPower()
				w.mustWrite(recoveryTime, g)
			})
		})
	}
}

func TestSlowDiskIsAvoidedReportedAndFailed(t *testing.T) {
	onTwoNodes(t, func(t *testing.T, w *world, a, b *machine, g *guest) {
		var delay atomic.Int64
		h := w.addWebhook()
		defer h.server.Close()
		a.refit(func() { a.hardware.Host.Disks[3].Disk = delayedDisk{abortableDisk{a.disks[2]}, &delay} })
		a.awaitMirrors(time.Minute, 2)
		if on := g.await(latency).on; on != a {
			w.must(on, http.MethodPost, "/v1/vms/mirrored/move", v1.Move{To: a.name})
		}
		delay.Store(int64(1500 * time.Millisecond))
		defer delay.Store(0)
		h.await("disk-slow", "raised disk a:sdd")
		require.Contains(t, a.healthProblems(), "ringoctl pool fail shared a:sdd")
		quickly := func(do func(block.Disk, []byte, uint64) error) {
			g.rest(func(*content) {
				d, data, at := g.await(latency).vm.Backends().Disk(0), make([]byte, blockSize), slotOffset(g.last%slots)
				began := time.Now()
				require.NoError(t, block.ReadAt(d, data, at))
				require.NoError(t, do(d, data, at))
				require.Less(t, time.Since(began), 100*time.Millisecond)
			})
		}
		quickly(block.ReadAt)

		b.changeDisks("fail", v1.LUNList{LUNs: []string{"a:sdd"}})
		time.Sleep(30 * time.Second)
		quickly(block.WriteAt)
		require.Contains(t, a.healthProblems(), "needs 2 places for its copies")

		delay.Store(0)
		b.changeDisks("activate", v1.LUNList{LUNs: []string{"a:sdd"}})
		a.awaitMirrors(2*time.Minute, 2)
		time.Sleep(time.Minute)
		require.NotContains(t, a.healthProblems(), poolName)
	})
}

func TestArrayIsEvacuatedThroughAMigration(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3, lunSize: smallDisk, latency: 20 * time.Millisecond}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		g := w.protectedGuest(a, mirroredVM, 1)
		s := a.pools().State()
		from := s.LUNs[a.volume(mirroredVM).Legs[0].Runs[0].LUN]
		b.changeDisks("evacuate", v1.LUNList{LUNs: []string{strings.TrimSuffix(from.Name, "/1")}})
		w.must(a, http.MethodPost, "/v1/vms/mirrored/move", v1.Move{To: b.name})
		for end := time.Now().Add(time.Minute); a.pools().State().SlabsToMove(from.ID) > 0; time.Sleep(time.Second) {
			require.True(t, time.Now().Before(end), "the array is not empty")
		}
		w.must(a, http.MethodPost, poolRequests+"/remove", v1.RemoveLUN{LUN: from.Name})
		w.mustWrite(failoverTime, g)
		b.cutPower()
		w.mustWrite(recoveryTime, g)
	})
}
