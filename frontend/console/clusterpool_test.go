package console

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/frontend/server/servertest"
)

func TestClusterPoolCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(10 * time.Minute) }) // dials that outlive the servers end
		i := servertest.Install(t)
		i.Network = servertest.NewNetwork()
		a := i.NewRack().AddCluster(i, "a")[0]
		_, err := a.As("ann").Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1", "west/1"}})
		require.NoError(t, err)
		r := newRig(t, a.Node)
		r.control = func() *control.Local { return a.Control }
		r.step("start")
		for _, x := range [][2]string{
			{"volume create tank/base 1M 1", "tank/base: created"},
			{"volume create tank/x 1M none", "not a number of copies"},
			{"volume copies tank/base 3", "copies"},
			{"volume copies tank/base 2", "tank/base: copies: 2"},
			{"volume template tank/base", "is a template"},
			{"volume template main/none", "only local pools and cluster pools"},
			{`volume clone tank/b\ttank/linked`, "tank/linked: cloned"},
			{"volume clone tank/base tank/whole full", "tank/whole: cloned"},
			{"volume clone tank/base tank/x half", "usage"},
			{"volume list", `tank/base .* 2/2 +template\s[^$]*tank/linked .*linked clone of tank/base\s[^$]*tank/whole .* 2/2 *\s`},
			{"volume show tank/base", `copy on west/1 +current, site west[^$]*linked clone +tank/linked`},
			{"pool list", `tank +east/1,west/1 .* 3 +cluster pool, copies: 2`},
			{`pool show ta\t`, `LUN east/1 .*\s+from a +direct; paths: 10.1.0.2:3260 active`},
			{"pool show none", "none"},
			{"pool check tank data", "3 volumes checked, 0 problems"},
			{"pool check main", "needs a local pool or a cluster pool"},
			{"move-disk other 0 tank/new", "no such disk"},
			{"volume create main/data 1M", "created"},
			{"move-disk demo first tank/new", "not a disk number"},
			{"move-disk demo 0 tank/new now", "only the word erase"},
			{"move-disk demo 0 tank/new", "demo: disk 0: volume tank/new"},
			{"volume show tank/new", "used by +demo"},
		} {
			r.step("type " + x[0] + `\r`)
			time.Sleep(20 * time.Second)
			require.Regexp(t, x[1], r.take(), x[0])
		}
	})
}
