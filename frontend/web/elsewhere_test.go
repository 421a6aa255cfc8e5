package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestWhatAnotherNodeHas finds its volumes, clones its template after its loss, and removes it.
func TestWhatAnotherNodeHas(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i, ctx := servertest.Install(t), t.Context()
	r := i.NewRack()
	r.Serve = withPage(t)
	nodes := r.AddCluster(i, "a", "b", "c")
	far := nodes[2].As("ann")
	_, err := far.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
	require.NoError(t, err)
	require.NoError(t, far.Volumes().Create(ctx, "main/far", 1<<20))
	require.NoError(t, far.Volumes().Create(ctx, "tank/gold", 1<<20))
	_, err = far.VMs().Define(ctx, v1.NewDefinition{Text: "{name: gold, memory: 8M, kernel: talk, template: true, autostart: false, disks: [{volume: tank/gold}]}"})
	require.NoError(t, err)

	p := logIn(t, nodes[0])
	p.Click("Storage")
	p.Fill("Find a volume or a VM", "far")
	p.See("main/far")
	nodes[2].Fail()
	p.See("The volumes of c are unknown: no answer.")

	p.Click(`nav a[href="#/vms"]`)
	p.Click("New VM")
	p.Fill("Name", "copy")
	p.Choose("Install from", "From template")
	p.Choose("Template", "gold")
	p.Choose("Node", p.Eval(`[...document.querySelectorAll("dialog option")].find(o => o.value === "b").textContent`).(string))
	submit(p)
	p.Wait(`location.hash === "#/vms/copy"`)
	nodes[1].FindVM("copy")

	p.Click("Cluster")
	p.Click("Remove")
	p.See("Lost VMs with shared disks")
	refused(p, "would lose the VMs gold")
	p.Click("Give these up")
	submit(p)
	require.Len(t, nodes[1].Cluster(t).Members, 2)
}
