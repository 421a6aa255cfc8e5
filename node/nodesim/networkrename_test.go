package nodesim

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	definitions "ringo/config/settings"
	"ringo/testkit/tier"
)

// renameCase has VMs with and without HA in the network lab.
type renameCase struct{ *changer }

func newRenameCase(w *world, shared bool) renameCase {
	r := renameCase{&changer{world: w}}
	if shared {
		r.insist(w.machines[0], http.MethodPut, "/v1/cluster/settings", v1.NewSettings{Text: "networks: [{name: lab}]"})
	}
	for i := 0; !shared && i < len(w.machines); i++ {
		lab := func(t *definitions.Tree) error { return t.Put("networks", "lab", []byte("name: lab")) }
		require.NoError(w.t, w.machines[i].up.Load().node.Editor.Change(lab))
	}
	r.settle()
	for i, name := range []string{"web", "db", "local"} {
		r.define(w.machines[i], name, name == "local", func(d *v1.Definition) { d.NICs = []v1.DefinedNIC{{Network: "lab"}} })
	}
	r.start(r.vms[0], w.machines[0])
	return r
}

func (r renameCase) rename() error {
	return r.ask(r.machines[0], http.MethodPost, "/v1/networks/lab/rename", v1.NetworkRename{Name: "test"})
}

// check expects that all VMs can run, and that nothing has the old name.
func (r renameCase) check() {
	time.Sleep(2 * time.Minute)
	for _, m := range r.machines {
		networks := m.up.Load().node.Config.Bundle().Networks
		require.Equal(r.t, "test", networks[len(networks)-1].Name, m.name)
	}
	for _, v := range r.vms {
		host := r.start(v, r.through(v))
		text, err := client.Get[v1.Settings](r.t.Context(), host.api, v.path()+"/text")
		require.NoError(r.t, err)
		require.Contains(r.t, text.Text, "network: test", v.name)
	}
}

func TestRenameOfANetworkWhileANodeIsDown(t *testing.T) {
	for _, shared := range []bool{true, false} {
		t.Run(fmt.Sprint("shared ", shared), func(t *testing.T) {
			if shared {
				tier.Long(t)
			}
			scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
				r, c := newRenameCase(w, shared), w.machines[2]
				c.cutPower()
				time.Sleep(time.Minute)
				require.NoError(t, r.rename())
				r.start(r.vms[1], w.machines[1])
				c.start()
				r.check()
			})
		})
	}
}

// The commits are the cluster's settings, and then the definition of each HA VM.
func TestPowerCutAtEachCommitOfANetworksRename(t *testing.T) {
	for commits := uint64(1); commits <= 2; commits++ {
		t.Run(fmt.Sprint("after ", commits), func(t *testing.T) {
			if commits != 1 {
				tier.Long(t)
			}
			scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
				r := newRenameCase(w, true)
				cut := func(*machine) func() {
					for _, m := range w.machines {
						m.cutPower()
					}
					return func() {
						for _, m := range w.machines {
							m.start()
						}
					}
				}
				struck := r.strike(w.machines[0], aim{fault: cut, commits: commits}, new(atomic.Bool), new(atomic.Bool))
				require.Error(t, r.rename(), "the cut takes its answer")
				restore := struck()
				time.Sleep(silenceTime)
				restore()
				r.check()
			})
		})
	}
}
