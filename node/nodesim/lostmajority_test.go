package nodesim

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"ringo/ctl/cli"
	"ringo/ctl/command/recovercmd"
)

// recoverCluster runs ringoctl cluster recover against a machine.
func (w *world) recoverCluster(m *machine) {
	var said strings.Builder
	root := &cobra.Command{Use: "ringoctl"}
	cli.InitRoot(w.t.Context(), root, &said, &said)
	cli.From(root).Dial = w.admin.Dial
	root.AddCommand(recovercmd.New())
	root.SetArgs([]string{"recover", "--yes", "--into", w.t.TempDir() + "/saved", "--config", w.keys.Path, "--node", m.name + "=" + m.address.String()})
	err := root.Execute()
	w.logf("ringoctl says: %s", said.String())
	require.NoError(w.t, err)
}

func TestTheLastNodeRecoversTheClusterWithEveryWrite(t *testing.T) {
	for _, kind := range []int{oneArray, twoArrays} {
		scenario(t, layout{kind: kind, nodes: 3}, func(t *testing.T, w *world) {
			a, b, c := w.machines[0], w.machines[1], w.machines[2]
			g := w.protectedGuest(b, mirroredVM, w.layout.copies())
			s := newSnapshots(g)
			require.NoError(t, s.act(takeSnapshot, b, "before"))
			w.mustWrite(failoverTime, g)
			b.cutPower()
			c.cutPower()
			time.Sleep(10 * time.Second)

			w.within(time.Minute, "the recovery", func() { w.recoverCluster(a) })
			w.must(a, http.MethodPost, "/v1/vms/"+g.name+"/start", nil)
			w.mustWrite(failoverTime, g)
			require.NoError(t, s.act(revertSnapshot, a, "before"))
			w.mustWrite(failoverTime, g)
		})
	}
}

// The administrator is wrong here: the majority is only cut off, and runs the VM. It must not write again once the new
// cluster has the pool.
func TestARecoveryFencesAMajorityThatStillRuns(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		g := w.protectedGuest(b, mirroredVM, 2)
		defer w.partition(a, w.machines)()
		time.Sleep(10 * time.Second)
		w.mustWrite(failoverTime, g)

		w.recoverCluster(a)
		time.Sleep(time.Second)
		fenced := g.writes()
		time.Sleep(time.Minute)
		require.Equal(t, fenced, g.writes())

		b.cutPower()
		w.machines[2].cutPower()
		w.must(a, http.MethodPost, "/v1/vms/"+g.name+"/start", nil)
		w.mustWrite(failoverTime, g)
	})
}
