package web_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// rackWithPage is three nodes in two sites with storage for cluster pools, and the page of the first.
func rackWithPage(t *testing.T, i *servertest.Installation) (*servertest.Rack, *client.Client, *browser.Page) {
	page, err := web.Handler()
	require.NoError(t, err)
	i.Sites = map[string]string{"a": "east", "b": "west", "c": "east"}
	r := i.NewRack()
	r.Serve = func(c *server.Config) { c.Page = page }
	a := r.AddCluster(i, "a", "b", "c")[0]
	p := logIn(t, a)
	p.See("other") // the stream of events is open
	return r, a.As("ann"), p
}

func routeIs(node, lun, look string) string {
	return `document.querySelector("[data-from=` + node + `] [data-to='` + lun + `']")?.dataset.route === "` + look + `"`
}

const noDialog = `!document.querySelector("dialog")`

func TestClusterPoolDialogs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, c, p := rackWithPage(t, servertest.Install(t))
	p.Click("Storage")
	p.Click("New pool")
	p.Fill("dialog input", "tank")
	p.Fill("dialog [placeholder]", "east/1 <b>")
	p.Click("dialog .main")
	p.See(`"<b>" is neither SAN/NUMBER nor NODE:DISK`)
	p.Fill("dialog [placeholder]", "east/1, west/1")
	p.Click("dialog .main")
	p.Wait(noDialog + ` && ` + routeIs("b", "west/1", "direct"))
	p.Click("Add a LUN")
	p.Fill("dialog [placeholder]", "c:data")
	p.Click("dialog .main")
	p.Wait(noDialog + ` && ` + routeIs("a", "c:data", "peer"))

	p.Click("[aria-label='Remove c:data']")
	p.Click("dialog .danger")
	p.Wait(noDialog + ` && !document.querySelector("[data-lun='c:data']")`)

	p.Click("[data-pool=tank] .head button")
	p.Fill("Name", "base")
	p.Fill("Size", "0.01")
	p.Choose("Copies", "1")
	p.Click("dialog .main")
	p.See("1/1")
	p.Click("[aria-label='Copies of tank/base']")
	p.Choose("dialog select", "2")
	p.Click("dialog .main")
	p.See("2/2")
	p.Click("[aria-label='Make tank/base a template']")
	p.See("This cannot be undone.")
	p.Click("dialog .danger")
	p.Wait(noDialog + ` && !document.querySelector("[aria-label='Make tank/base a template']")`)
	p.Click("[aria-label='Clone tank/base']")
	p.Fill("dialog input", "web")
	p.Picture("clone")
	p.Click("dialog .main")
	p.See("linked clone of base")
	p.Picture("cluster-pool")

	p.Click("VMs")
	p.Click("New VM")
	p.Choose("Install from", "Image in a pool")
	p.Choose("Image", "tank/base, 10 MiB, template")
	p.Wait(`[...document.querySelectorAll("dialog select")].some(s => s.value === "tank")`)
	p.Click("Cancel")

	require.NoError(t, c.Cluster().PreferSite(t.Context(), "east"))
	p.Click("Cluster")
	p.See("The preferred site is east.")
	require.Equal(t, "a east, preferred; c east, preferred; b west",
		p.Eval(`[...document.querySelectorAll(".map [data-node]")].map(e => e.dataset.node + " " + e.querySelector(".site").textContent).join("; ")`))
	p.Picture("sites")
	require.Empty(t, p.Errors())
}

func TestOnlyCopyOnThePage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, c, p := rackWithPage(t, servertest.Install(t))
	_, err := c.Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"a:data"}})
	require.NoError(t, err)
	require.NoError(t, c.Volumes().Create(t.Context(), "tank/x", 1<<20))
	p.Click("Cluster")
	p.Click("Drain a")
	p.Click("dialog .main")
	p.See("only current copy of tank/x")
	p.See("Resume")
	goTo(p, "Node")
	p.Click("Power off")
	p.Click("dialog .danger")
	p.See("Also if its disk has")
	p.Click("dialog input")
	p.Click("dialog .danger")
	p.Wait(noDialog)
}

// TestClusterPoolFailures: the page follows a lost path, a lost array and its resync.
func TestClusterPoolFailures(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	i.Settings = "resync-rate: 1M"
	r, c, p := rackWithPage(t, i)
	ctx := t.Context()
	_, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1", "west/1"}})
	require.NoError(t, err)
	openPool(p, "tank")
	p.Wait(routeIs("c", "west/1", "direct"))

	r.Disconnect("a", "east")
	for _, node := range r.Nodes {
		r.Disconnect(node.Name, "west")
	}
	p.Wait(routeIs("a", "east/1", "redirected") + ` && document.querySelector(".failed")?.dataset.lun === "west/1"`)
	data := bytes.Repeat([]byte("data"), 4<<20)
	require.NoError(t, c.Upload(ctx, "tank/db", bytes.NewReader(data), int64(len(data)), nil))
	p.See("1 of 2")
	p.Picture("pool-failed")

	for _, node := range r.Nodes {
		r.Connect(node.Name, "west")
	}
	p.Wait(`document.querySelector(".degraded progress")?.value > 0`)
	p.Dark(true)
	p.Picture("pool-resync")
	p.Size(390, 844, true)
	p.Picture("pool-phone")
	require.Equal(t, true, p.Eval("document.documentElement.scrollWidth <= innerWidth"))
	p.Wait(`!document.querySelector(".degraded")`)
	require.Empty(t, p.Errors())
}
