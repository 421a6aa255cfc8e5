package web_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/browser"
)

// rackWithVMs has the nodes a, b and c with the cluster pool tank. Each node has a stopped VM, such as on-a.
func rackWithVMs(t *testing.T) []*servertest.Site {
	i := servertest.Install(t)
	r := i.NewRack()
	r.Serve = withPage(t)
	nodes := r.AddCluster(i, "a", "b", "c")
	_, err := nodes[0].As("ann").Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
	require.NoError(t, err)
	for i, name := range []string{"on-a", "on-b", "on-c"} {
		_, err := nodes[i].As("ann").VMs().Define(t.Context(), v1.NewDefinition{Text: "{name: " + name + ", memory: 8M, kernel: talk, autostart: false}"})
		require.NoError(t, err)
	}
	return nodes
}

func showsNode(p *browser.Page, node string) {
	p.Wait(`document.querySelector("nav .nodes select")?.value === "` + node + `"`)
}

// TestThePageIsTheClusters follows an administrator through a healthy cluster, and then through the loss of a node.
func TestThePageIsTheClusters(t *testing.T) {
	t.Parallel()
	nodes := rackWithVMs(t)
	p := logInAt(t, nodes[0], "")
	p.See("3 of 3 nodes up")
	p.See("4 pools")
	p.See("No backup job")
	p.RequireNoBarriers()
	p.Picture("dashboard")

	p.Click("on-c")
	p.See("on c")
	p.Click("Storage")
	p.See("of all nodes")
	p.See("shared by all nodes")
	require.EqualValues(t, 4, p.Eval(`document.querySelectorAll("main tbody tr").length`), "tank once, and main of each node")
	p.Picture("pools")
	p.Click("Disks of the node")
	p.See("of a") // and not of the VM's node
	p.Choose("Showing", "b")
	p.See("of b")
	p.Click("Trash")
	p.Reload()
	showsNode(p, "b")
	p.Click("Network")
	p.See("Defined for")
	p.Picture("networks")

	const broken = "QFI\xfb is no qcow2 image"
	require.Error(t, nodes[1].As("ann").Upload(t.Context(), "main/far", strings.NewReader(broken), int64(len(broken)), nil))
	p.See("Upload main/far: ")
	p.See("b, ann")
	p.Click("Recent tasks")
	gone(p, "Upload main/far: ")
	p.See("1 failed")

	p.Click("on-c")
	p.See("on c")
	nodes[2].Fail()
	p.See("Its node c does not answer")
	p.Click("Dashboard")
	p.See("2 of 3 nodes up")
	p.See("Needs attention: Nodes, Storage, VMs")
	p.See("The own pools of c are unknown")
	p.RequireNoBarriers()
	p.Picture("dashboard-outage")
	p.Click("Storage")
	p.See("c no answer")
	require.Empty(t, p.Errors())
}

func TestTheDashboardDoesNotCallTheUnknownWell(t *testing.T) {
	t.Parallel()
	p := logIn(t, servertest.New(t, withPage(t)))
	p.Eval(`{
		const inner = fetch
		window.fetch = (path, ...rest) => String(path).includes("backup-status") ? Promise.reject() : inner(path, ...rest)
	}`)
	p.Click("Dashboard")
	p.Wait(`/Needs attention: .*Backups/.test(document.querySelector(".verdict")?.textContent)`)
}

// The text of such an alert may be about a problem that is solved, and advise to replace a disk.
func TestTheDashboardOnlyCountsAlertsThatAwaitConfirmation(t *testing.T) {
	t.Parallel()
	p := logIn(t, servertest.New(t, withPage(t)))
	p.Eval(`{
		const inner = fetch
		const open = [{severity: "critical", text: "Outdated words", unconfirmed: true}, {severity: "warning", text: "Present words"}]
		window.fetch = async (path, ...rest) => String(path).endsWith("v1/alerts") ? Response.json({open}) : inner(path, ...rest)
	}`)
	p.Click("Dashboard")
	p.See("Present words")
	card := p.Eval(`document.querySelector("section[aria-label=Alerts]").textContent`)
	require.Contains(t, card, "1 awaiting confirmation")
	require.NotContains(t, card, "Outdated words")
}

func TestTheDashboardWordsTheAdviceForANodesProblem(t *testing.T) {
	t.Parallel()
	p := logIn(t, servertest.New(t, withPage(t)))
	p.Eval(`{
		const inner = fetch
		const text = "it has no pool; run ringoctl pool create"
		const health = {problems: [text], details: [{text, fact: "it has no pool", remedy: {name: "create-pool"}}]}
		window.fetch = async (path, ...rest) =>
			String(path).endsWith("v1/node") ? Response.json({...await (await inner(path)).json(), health}) : inner(path, ...rest)
	}`)
	p.Click("Dashboard")
	p.Wait(`document.querySelector("section[aria-label=Nodes]")?.textContent.includes("it has no pool")`)
	require.Contains(t, p.Eval(`document.querySelector("section[aria-label=Nodes]").textContent`), "create one under Storage")
}

// TestByKeyboardAlone acts on the VMs of other nodes with the palette and the context menu.
func TestByKeyboardAlone(t *testing.T) {
	t.Parallel()
	nodes := rackWithVMs(t)
	p := logIn(t, nodes[0])
	p.See("on-c")
	run := func(text, label string) {
		p.Wait(`!document.querySelector("dialog[open]")`)
		p.Key("Ctrl-k")
		p.Wait(`document.activeElement.role === "combobox"`)
		p.Type(text)
		p.Wait(`document.querySelector("[role=option][aria-selected=true] span")?.textContent === "` + label + `"`)
		p.RequireNoBarriers()
		p.Picture("palette")
		p.Key("Enter")
	}
	// A change of the address closes all dialogs, the palette included, a moment later. The title tells when it has.
	arrives := func(title string) { p.Wait(`document.title.startsWith("` + title + ` - ")`) }
	run("on-b start", "Start")
	p.See("1 of 9 running")
	require.Equal(t, "#/vms", p.Eval("location.hash"), "a start needs no other view")

	run("rename on-c", "Rename")
	p.See("Rename on-c")
	p.Eval(`document.activeElement.select()`)
	p.Type("shop")
	p.Key("Enter")
	arrives("shop")
	nodes[2].FindVM("shop")

	run("main pool", "main")
	arrives("Storage")
	require.Contains(t, p.Eval("location.hash"), "/storage/pools/main")
	run("banner", "Login banner") // a section of another view
	arrives("Users")
	run("new pool", "New pool")
	p.See("Disks of a, for its own VMs")
	p.Key("Escape")
	run("trash", "Trash") // a control of the view that is shown
	p.Wait(`location.hash === "#/storage/trash"`)

	p.Eval(`[...document.querySelectorAll(".tree a")].find(a => a.textContent === "on-b").focus()`)
	p.Key("ArrowUp")
	require.NotEqual(t, "on-b", p.Eval(`document.activeElement.textContent`))
	p.Key("ArrowDown")
	p.Key("ContextMenu")
	p.Wait(`document.querySelector("[role=menu]")?.ariaLabel === "on-b"`)
	p.RequireNoBarriers()
	p.Picture("context-menu")
	p.Key("ArrowUp")
	require.Equal(t, "Delete: The VM must be stopped.", p.Eval(`document.activeElement.textContent + ": " + document.activeElement.title`))
	p.Key("Enter")
	p.Key("Escape")
	require.Equal(t, "on-b", p.Eval(`document.activeElement.textContent`), "the focus is back")
	require.Equal(t, "#/storage/trash", p.Eval("location.hash"), "the refused command has done nothing")

	p.RightClick("on-b")
	p.Key("p")
	p.Key("Enter")
	p.Wait(`document.querySelector(".tree .dot.paused")`)
	require.Empty(t, p.Errors())
}

func TestTheChosenThemeOutlastsAReload(t *testing.T) {
	t.Parallel()
	p := logInAt(t, servertest.New(t, withPage(t)), "#/account")
	const isDark = `getComputedStyle(document.body).backgroundColor === "rgb(20, 24, 27)"`
	p.Dark(true)
	p.Wait(isDark)
	p.Choose("Theme in this browser", "Light")
	p.Reload()
	p.See("Appearance")
	require.Equal(t, false, p.Eval(isDark))
}
