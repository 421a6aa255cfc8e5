package nodesim

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// These tests are about the ways out that a lost node must not block, and about the removal of a node.

// withStrandedVM runs a test with an HA VM that may run only on the node c, which is dead.
func withStrandedVM(t *testing.T, test func(*testing.T, *world, *guest)) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		a, c := w.machines[0], w.machines[2]
		g := w.protectedGuest(c, mirroredVM, 1)
		w.must(a, http.MethodPut, "/v1/vms/mirrored/protection", v1.Protect{Nodes: "c", Strict: true})
		c.cutPower()
		time.Sleep(time.Minute)
		test(t, w, g)
	})
}

func TestRuleOfAVMOnALostNodeCanBeLifted(t *testing.T) {
	withStrandedVM(t, func(t *testing.T, w *world, g *guest) {
		a := w.machines[0]
		v, err := a.api.VMs().Get(t.Context(), mirroredVM)
		require.NoError(t, err)
		require.Equal(t, v1.StateUnknown, v.State)
		require.Contains(t, v.Status.Reason, "its node does not answer; it finds no node")
		w.must(a, http.MethodPut, "/v1/vms/mirrored/protection", v1.Protect{})
		w.mustWrite(failoverTime, g)
	})
}

func TestVMOnALostNodeIsStoppedForTheRemoval(t *testing.T) {
	withStrandedVM(t, func(t *testing.T, w *world, _ *guest) {
		b := w.machines[1]
		require.ErrorContains(t, w.ask(b, http.MethodDelete, "/v1/cluster/members/c", nil), "has the HA VMs mirrored")
		w.must(b, http.MethodPost, "/v1/vms/mirrored/stop", nil)
		w.must(b, http.MethodDelete, "/v1/cluster/members/c", nil)
	})
}

func TestNodeWithTheOnlyCopyIsRemovedOnlyDeadAndByForce(t *testing.T) {
	scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		w.must(a, http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "shared/single", Size: mib, Copies: 1})
		w.must(a, http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "shared/triple", Size: mib, Copies: 3})
		time.Sleep(time.Second)
		host := w.hostOf(a.volume("single").Legs[0])
		other, path := w.another(host), "/v1/cluster/members/"+host.name
		require.ErrorContains(t, w.ask(other, http.MethodDelete, path+"?force=true", nil), "is up, and its disk")

		host.cutPower()
		time.Sleep(silenceTime)
		lost, err := other.api.Cluster().Removal(t.Context(), host.name)
		require.NoError(t, err)
		require.Equal(t, []string{"shared/single"}, lost.Volumes)
		require.ErrorContains(t, w.ask(other, http.MethodDelete, path, nil), "the only current copy of shared/single")
		w.must(other, http.MethodDelete, path+"?force=true", nil)
	})
}

func TestRemovalNamesTheVMsThatAreLost(t *testing.T) {
	withLocalVM(t, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a, b := c.machines[0], c.machines[1]
		gold := definition("gold")
		gold.Template = true
		c.must(a, http.MethodPost, "/v1/vms", gold)
		c.must(a, http.MethodPost, "/v1/vms", definition("router"))
		require.ErrorContains(t, c.ask(b, http.MethodDelete, "/v1/cluster/members/a?force=true", nil), "is up, and its VM web")

		a.cutPower()
		time.Sleep(silenceTime)
		lost, err := b.api.Cluster().Removal(t.Context(), "a")
		require.NoError(t, err)
		require.Equal(t, v1.Removal{Recoverable: []string{"web"}, VMs: []string{"idle-a", "router"}, Templates: []string{"gold"}, NeedsForce: true}, lost)
		require.ErrorContains(t, c.ask(b, http.MethodDelete, "/v1/cluster/members/a", nil), "ringoctl vm recover web")
		c.recoverOn(b, v)
		c.must(b, http.MethodDelete, "/v1/cluster/members/a", nil)
	})
}

func TestRemovedNodeSaysSo(t *testing.T) {
	for name, dead := range map[string]bool{"up": false, "dead": true} {
		t.Run(name, func(t *testing.T) {
			scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
				a, c := w.machines[0], w.machines[2]
				problems := func() string {
					n, err := c.api.Node().Get(t.Context())
					require.NoError(t, err)
					return strings.Join(n.Health.Problems, "\n")
				}
				if dead {
					c.cutPower()
					time.Sleep(silenceTime)
				}
				w.must(a, http.MethodDelete, "/v1/cluster/members/c", nil)
				if dead {
					time.Sleep(silenceTime)
					c.api.Close() // its connections
					c.start()
				}
				time.Sleep(time.Minute)
				require.Regexp(t, "this node was removed from the cluster .*ringoctl node leave", problems())
				require.NotContains(t, problems(), "cut off")

				w.must(c, http.MethodPost, "/v1/cluster/leave", v1.LeaveCluster{})
				w.must(c, http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: a.address.String()})
				time.Sleep(time.Minute)
				require.NotContains(t, problems(), "removed")
			})
		})
	}
}
