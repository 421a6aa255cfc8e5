package nodesim

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/node/nodetest"
	"ringo/testkit/tier"
)

// TestPowerCutAtEachCommitOfTheFinalization cuts one node or all. The commits are the entry that raises the level, and
// the first report of each node, which follows the write of its own level.
func TestPowerCutAtEachCommitOfTheFinalization(t *testing.T) {
	for commits := uint64(1); commits <= 4; commits++ {
		for _, victims := range []string{"a", "b", "abc"} {
			t.Run(fmt.Sprint(victims, " after ", commits), func(t *testing.T) {
				if commits != 2 || victims != "abc" {
					tier.Long(t)
				}
				scenario(t, layout{kind: oneArray, nodes: 3, level: release.Level04}, func(t *testing.T, w *world) {
					u := newUpgrade(w)
					u.finalizeWithCut(commits, victims)
					u.check()
				})
			})
		}
	}
}

// upgradeCase is a cluster at level 0.4 with an HA VM, two namesakes and orphaned snapshots.
type upgradeCase struct {
	*changer
	// seen has the IDs that the VMs had at the power cut, by NODE/NAME. The VMs keep them.
	seen map[string]vmid.ID
}

// upgradedVMs has the snapshot of each VM. The HA VM is looked up on c.
var upgradedVMs = []struct {
	machine        int
	name, snapshot string
	orphans        int
}{{0, "web", "of-a", 0}, {1, "web", "of-b", 0}, {0, "db", "second", 1}, {2, "erp", "of-all", 0}}

func newUpgrade(w *world) *upgradeCase {
	u := &upgradeCase{&changer{world: w}, map[string]vmid.ID{}}
	a, b := w.machines[0], w.machines[1]
	take := func(m *machine, name, snapshot string) {
		require.NoError(w.t, nodetest.Take(w.t, m.up.Load().node, name, snapshot, true))
	}
	for _, name := range []string{"db", "gone"} {
		w.must(a, http.MethodPost, "/v1/vms", definition(name, v1.DefinedDisk{Volume: u.newVolume()}))
		take(a, name, "orphan")
		w.must(a, http.MethodDelete, "/v1/vms/"+name, nil)
	}
	u.define(a, "web", true, asDefined)
	u.define(b, "web", true, asDefined)
	u.define(a, "db", true, asDefined)
	u.define(a, "erp", false, asDefined)
	for _, v := range upgradedVMs {
		take(w.machines[v.machine], v.name, v.snapshot)
	}
	time.Sleep(5 * time.Second)
	return u
}

func (u *upgradeCase) identity(machine int, name string) vmid.Identity {
	identity, err := u.machines[machine].up.Load().node.VMs.Identity(name)
	require.NoError(u.t, err)
	return identity
}

func (u *upgradeCase) finalizeWithCut(commits uint64, victims string) {
	a := u.machines[0]
	cut := func(*machine) func() {
		for _, v := range upgradedVMs {
			u.seen[fmt.Sprint(v.machine, "/", v.name)] = u.identity(v.machine, v.name).ID()
		}
		for _, name := range victims {
			u.machines[name-'a'].cutPower()
		}
		return func() {
			for _, name := range victims {
				u.machines[name-'a'].start()
			}
		}
	}
	struck := u.strike(a, aim{fault: cut, commits: commits}, new(atomic.Bool), new(atomic.Bool))
	_ = u.ask(a, http.MethodPost, "/v1/cluster/finalize", v1.Finalize{}) // the cut may take its answer
	restore := struck()
	time.Sleep(silenceTime)
	restore()
	time.Sleep(30 * time.Second)
}

func (u *upgradeCase) check() {
	t, a := u.t, u.machines[0]
	ids := map[vmid.ID]bool{"": true}
	for _, v := range upgradedVMs {
		n, id := u.machines[v.machine].up.Load().node, u.identity(v.machine, v.name).ID()
		require.Equal(t, release.Level05, n.Level())
		require.False(t, ids[id], "%+v has the ID %q", v, id)
		ids[id] = true
		require.Contains(t, []vmid.ID{"", id}, u.seen[fmt.Sprint(v.machine, "/", v.name)])
		require.Equal(t, []string{v.snapshot}, nodetest.Snapshots(t, n, v.name))
		require.Equal(t, v.orphans, n.Snapshots.Orphans(v.name))
		require.True(t, a.clusterState().HasElsewhere(id, ""), "the cluster knows %+v", v)
	}
	u.must(a, http.MethodPost, "/v1/vms/web/rename", v1.Rename{Name: "shop"})
	u.must(a, http.MethodPost, "/v1/vms", definition("gone"))
	time.Sleep(time.Second)
	require.Equal(t, []string{"of-a"}, nodetest.Snapshots(t, a.up.Load().node, "shop"))
	require.Equal(t, []string{"of-b"}, nodetest.Snapshots(t, u.machines[1].up.Load().node, "web"))
	require.Empty(t, nodetest.Snapshots(t, a.up.Load().node, "gone"))
}
