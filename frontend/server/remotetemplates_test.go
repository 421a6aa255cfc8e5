package server_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/node/snapshot"
	"ringo/storage/block"
)

// withTemplate runs a test with the template debian on node a, whose disk is in a cluster pool.
func withTemplate(t *testing.T, test func(*testing.T, *rack)) {
	onRack(t, func(t *testing.T, r *rack) {
		r.defineOn("tank", "debian")
		setTags(t, r.a, "debian", "[lab]")
		require.NoError(t, r.convert("debian", true))
		test(t, r)
	}, "east/1")
}

func cloneBy(t *testing.T, c *client.Client, from string, n v1.Provision) error {
	_, err := finish(t, c)(c.VMs().ProvisionFrom(t.Context(), from, n))
	return err
}

// requireCloneOnB requires that node b has a VM with the template's data. base is the template of a linked clone.
func (r *rack) requireCloneOnB(name, base string) {
	r.t.Helper()
	require.False(r.t, r.Nodes[1].FindVM(name).Latest().Template)
	require.Equal(r.t, base, r.volume(r.b, "tank/"+name).Base)
	d, _, err := r.Nodes[1].Control.Volumes.Open("tank/" + name)
	require.NoError(r.t, err)
	defer d.Close()
	got := make([]byte, len(poolData))
	require.NoError(r.t, block.ReadAt(d, got, 0))
	require.True(r.t, string(poolData) == string(got))
}

func TestAnotherNodeClonesATemplate(t *testing.T) {
	withTemplate(t, func(t *testing.T, r *rack) {
		r.export("debian", v1.NewExport{}) // it leaves a base, which the seal deletes
		onB := r.c.On("b")
		require.NoError(t, cloneBy(t, onB, "debian", v1.Provision{Name: "full"}))
		r.requireCloneOnB("full", "")
		require.NoError(t, cloneBy(t, onB, "debian", v1.Provision{Name: "linked", Linked: true}))
		r.requireCloneOnB("linked", "tank/debian")
		require.Empty(t, r.volume(r.b, "tank/debian").Snapshots)
		require.ErrorContains(t, r.convert("debian", false), "the linked clones tank/linked")

		r.defineOn("main", "bound")
		require.ErrorContains(t, cloneBy(t, onB, "bound", v1.Provision{Name: "x"}), "only a template is cloned from another node")
		require.NoError(t, r.convert("bound", true))
		require.ErrorContains(t, cloneBy(t, onB, "bound", v1.Provision{Name: "x"}), "main/bound, which only its own node reaches")
	})
}

func TestAnOwnerClonesTheTemplateOfALostNode(t *testing.T) {
	withTemplate(t, func(t *testing.T, r *rack) {
		ctx, dana := t.Context(), r.Nodes[1].As("oli")
		r.defineOn("tank", "secret")
		require.NoError(t, r.convert("secret", true))
		quota := v1.Quota{VCPUs: 3, Memory: 64 * mib, Space: 64 * mib, Networks: "lan"}
		succeeds(t)(r.b.Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab", Quota: &quota}))
		time.Sleep(5 * time.Second)
		require.NoError(t, cloneBy(t, dana, "debian", v1.Provision{Name: "first"}))
		r.Nodes[0].FindVM("first")

		r.Nodes[0].Fail()
		time.Sleep(30 * time.Second)
		require.NoError(t, cloneBy(t, dana, "debian", v1.Provision{Name: "linked", Linked: true}))
		r.requireCloneOnB("linked", "tank/debian")
		refused(t, http.StatusForbidden, cloneBy(t, dana.On("c"), "secret", v1.Provision{Name: "x"}))
		require.NoError(t, cloneBy(t, dana.On("c"), "debian", v1.Provision{Name: "full"}))
		r.Nodes[2].FindVM("full")
		require.ErrorContains(t, cloneBy(t, dana, "debian", v1.Provision{Name: "x"}), "exceeds the quota", "the VM on the lost node counts")
	})
}

func TestARemoteCloneIsDiscardedIfItsTemplateChanges(t *testing.T) {
	for name, change := range map[string]func(*rack){
		"started": func(r *rack) {
			require.NoError(r.t, r.convert("debian", false))
			for _, action := range []string{v1.ActionStart, v1.ActionStop} {
				_, err := r.a.VMs().Act(r.t.Context(), "debian", client.Any, action)
				require.NoError(r.t, err)
			}
		},
		"replaced": func(r *rack) {
			require.NoError(r.t, r.a.VMs().Delete(r.t.Context(), "debian", client.Any))
			require.NoError(r.t, r.a.Volumes().Delete(r.t.Context(), "tank/debian", client.Any))
			r.upload(r.a, "tank/debian")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTemplate(t, func(t *testing.T, r *rack) {
				b := r.Nodes[1]
				text, _, err := r.Nodes[0].Node.VMs.Text("debian")
				require.NoError(t, err)
				d, err := b.Node.VMs.Validate("debian", text)
				require.NoError(t, err)
				// The inventory is outdated, and the template's node does not answer.
				outdated := &snapshot.RemoteTemplate{
					Definition: d, Text: text, Confirm: func(context.Context) error { return nil },
				}
				clone, err := b.Node.Clones.CloneRemote(outdated, "web", snapshot.CloneOptions{Linked: true})
				require.NoError(t, err)
				change(r)
				time.Sleep(time.Second)
				require.ErrorContains(t, clone.Run(t.Context(), func(uint64) {}), "was used or deleted meanwhile")
				require.False(t, r.volume(r.b, "tank/debian").Template)
				require.NotContains(t, r.volumeNames(), "tank/web")
			})
		})
	}
}
