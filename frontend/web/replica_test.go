package web_test

import (
	"encoding/pem"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// fillSource fills the open dialog in for a source whose page is open, where it makes the token.
func fillSource(t *testing.T, p *browser.Page, source *servertest.Site, its *browser.Page) {
	its.Click("Users")
	its.Click("New token")
	its.Fill("Name", "standby")
	its.Choose("Role", "Export: replication of VMs")
	its.Click("dialog .main")
	its.See("Copy it now")
	token := its.Eval(`document.querySelector("dialog code").textContent`).(string)
	its.Click("dialog .main")
	k, err := source.Keys.Node(source.Name)
	require.NoError(t, err)
	p.Fill("Nodes of the source", source.Address)
	p.Fill("Certificate of its CA", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: k.Authority.Raw})))
	p.Fill("Secret", "far")
	p.Fill("Token", token)
	p.Click("The VM may name files of this node's bundle, such as a kernel")
}

// TestReplicaPage adds a replica, tests it, promotes it, and reverses the replication.
func TestReplicaPage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	withPage := func(c *server.Config) { c.Page = page }
	source, standby := servertest.Install(t).AddMember("office", withPage), servertest.Install(t).AddMember("standby", withPage)
	c, far := source.As("ann"), standby.As("ann")
	require.NoError(t, c.Volumes().Create(t.Context(), "main/shop", 2<<20))
	_, err = c.VMs().Define(t.Context(), v1.NewDefinition{Text: "{name: shop, memory: 8M, kernel: talk, autostart: false, disks: [{volume: main/shop}]}"})
	require.NoError(t, err)
	first, p := logIn(t, source), logIn(t, standby)
	const synced = `document.querySelector(".replicas time") && document.querySelector(".replicas .good")`

	goTo(p, "Replicas")
	p.Click("New replica")
	p.Fill("Name", "shop")
	fillSource(t, p, source, first)
	p.Fill("Name at the source", "absent")
	p.Click("dialog .main")
	p.See("No node of the source answers for the VM absent")
	p.Fill("Name at the source", "shop")
	p.Click("dialog .main")
	p.Wait(`!document.querySelector("dialog")`)
	p.Click("Sync")
	p.See("The replica shop is up to date.")
	p.Wait(synced)

	p.Click("Change")
	p.Fill("Minutes between syncs", "5")
	p.Fill("Newest points to keep", "4")
	p.Click("dialog .main")
	p.See("5 min")
	all, err := far.Replicas().List(t.Context())
	require.NoError(t, err)
	require.Equal(t, []*int{new(4), nil}, []*int{all[0].Settings.KeepLast, all[0].Settings.KeepDaily})

	snapshots, err := c.Snapshots().List(t.Context(), "shop")
	require.NoError(t, err)
	require.NoError(t, c.Snapshots().Delete(t.Context(), "shop", snapshots[0].Name))
	task, err := far.Replicas().Sync(t.Context(), "shop")
	require.NoError(t, err)
	require.Error(t, far.Wait(t.Context(), task.ID, nil))
	p.Click("Resync")
	p.Click("dialog .danger")
	p.Wait(synced + `&& !document.querySelector("dialog") && document.querySelectorAll(".points tbody tr").length > 1`)
	p.Click(".points summary")
	p.Click(`[aria-label="Hold point 1 of shop"]`)
	p.See("held by an administrator")
	p.Click(`[aria-label="Release point 1 of shop"]`)
	p.Click("dialog .danger")
	p.Wait(`!document.querySelector("dialog")`)

	p.Click("Test")
	p.Choose("Recovery point", p.Eval(`document.querySelector("dialog option[value='1']").textContent`).(string))
	p.Click("dialog .main")
	p.See("ok, in a test")
	p.See("shop-test is started.")
	p.Click("End the test")
	p.Click("dialog .danger")
	p.Wait(`!document.querySelector("dialog")`)
	p.Click("Promote")
	p.Click("dialog .danger")
	p.See("shop is promoted")
	p.Click("dialog .main")
	_, err = far.VMs().Get(t.Context(), "shop")
	require.NoError(t, err)

	goTo(first, "Replicas")
	first.Click("Reverse")
	first.Choose("VM", "shop")
	fillSource(t, first, standby, p)
	first.Click("dialog .danger")
	first.Wait(synced)
	first.Click("Delete")
	first.Click("dialog .danger")
	first.See("A replica is a copy of a VM")
	require.Empty(t, p.Errors())
}
