package web_test

import (
	"archive/tar"
	"fmt"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node/guestagent/agenttest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

func TestFolders(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	nodes := rackWithVMs(t)
	c := nodes[0].As("ann")
	patch(t, c, "on-c", "folder", "Shop/<b>DB")
	p := logIn(t, nodes[0])
	confirm(p, "Select on-a", "Select on-b", "Move to a folder", "dialog input") // an empty path changes nothing
	p.See("done for 2 VMs")
	p.Click("Select on-b")
	p.Click("Move to a folder")
	p.Wait(`[...document.querySelector("dialog input").list.options].map(o => o.value).join() === "Shop,Shop/<b>DB"`)
	p.Fill("Folder", "Shop")
	submit(p)
	p.See("done for 1 VM")

	p.Choose("Tree", "VMs by folder")
	p.Wait(`document.querySelector(".tree").innerText.replace(/\s+/g, " ").trim().startsWith("▾ Shop 2 on-a ▾ <b>DB 1 on-c ▾ In no folder 7 demo")`)
	p.RequireNoBarriers()
	p.Click("Shop")
	p.See("0 of 2 running")
	p.Picture("folders")
	p.Click("Rename the folder")
	p.Fill("Folder", "Sales/Web shop")
	submit(p)
	p.Wait(`document.querySelector("h1").textContent === "Sales/Web shop"`)
	v, err := c.VMs().Get(t.Context(), "on-c")
	require.NoError(t, err)
	require.Equal(t, "Sales/Web shop/<b>DB", v.Latest().Folder)

	p.Click(`nav a[href="#/vms"]`)
	file, err := os.ReadFile(p.Download(func() { p.Click("Export as CSV") }))
	require.NoError(t, err)
	require.Contains(t, string(file), "on-a,Sales/Web shop,a,")

	p.Choose("Tree", "All pools")
	p.Click("main on b")
	showsNode(p, "b")
	p.Choose("Tree", "All networks")
	p.Click(".tree a")
	p.See("Diagram")
	p.RequireNoBarriers()
	p.Picture("network-diagram")
	require.Empty(t, p.Errors())
}

func TestSnapshotTreeAndOVA(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, ctx := servertest.New(t, withPage(t)), t.Context()
	c := s.As("ann")
	fillVolume(t, c, "main/data")
	done := func(task v1.Task, err error) {
		require.NoError(t, err)
		require.NoError(t, c.Wait(ctx, task.ID, nil))
	}
	done(c.Snapshots().Take(ctx, "demo", v1.NewSnapshot{Name: "base"}))
	done(c.Snapshots().Take(ctx, "demo", v1.NewSnapshot{Name: "left"}))
	done(c.Snapshots().Revert(ctx, "demo", "base"))
	done(c.Snapshots().Take(ctx, "demo", v1.NewSnapshot{Name: "right"}))

	p := logInAt(t, s, "#/vms/demo/snapshots")
	p.Click("Edit left")
	p.Fill("Name", "right")
	refused(p, "already has a snapshot right")
	p.Fill("Name", "first")
	submit(p)
	p.Wait(`[...document.querySelectorAll("main td:first-child")].map(e => e.textContent).join("|") === "base|├ first|└ rightcurrent"`)
	p.Picture("snapshot-tree")

	p.Click("Export first")
	file, err := os.Open(p.Download(func() { submit(p) }))
	require.NoError(t, err)
	defer file.Close()
	first, err := tar.NewReader(file).Next()
	require.NoError(t, err)
	require.Equal(t, "demo.ovf", first.Name)
	p.See("the node loads its kernel")
	require.Empty(t, p.Errors())
}

func TestANewVMWithASecondDisk(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	p.Click("New VM")
	p.Fill("Name", "db")
	p.Fill("Folder", "Shop")
	p.Choose("Install from", "No medium")
	p.Choose("Firmware", "BIOS")
	p.Click("Add a disk")
	p.Fill("Size of further disk 1", "2")
	p.Click("Start now")
	p.See("Disks: 1 GiB in main, 2 GiB in main. It stays off.")
	p.Picture("new-second-disk")
	submit(p)
	v, err := s.As("ann").VMs().Get(t.Context(), "db")
	require.NoError(t, err)
	require.Equal(t, []string{"Shop", "main/db-disk1"}, []string{v.Definition.Folder, v.Definition.Disks[1].Volume})
}

func TestAVMsPictureFirewallAndTrim(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, ctx := servertest.New(t, withPage(t)), t.Context()
	c := s.As("ann")
	_, err := c.VMs().Define(ctx, v1.NewDefinition{Text: "{name: db, machine: ringo-3, memory: 8M, kernel: talk, agent: true, tags: [db], nics: [{network: lan}]}"})
	require.NoError(t, err)
	require.NoError(t, c.Do(ctx, "POST", "/v1/firewall/groups", "", v1.FirewallGroup{Name: "guard", Tags: []string{"db"}}, nil))
	require.NoError(t, s.FindVM("db").Start())
	s.RunAgent("db", &agenttest.Agent{})
	s.Node.Log.Infof("VM db: NIC 0: the firewall has dropped inbound TCP from 192.0.2.9:1 to 192.0.2.7:23")

	p := logInAt(t, s, "#/firewall/guard")
	p.Click("Add an inbound rule")
	p.Choose("Add a named service", "postgresql: tcp/5432")
	submit(p)
	p.Click("db")
	p.Wait(`document.querySelector(".glance img")?.naturalWidth > 0`)
	p.See("192.0.2.7")
	p.Picture("vm-overview")
	p.Click(".tabs a[href$=firewall]")
	p.See("postgresql")
	p.See("192.0.2.9:1")
	require.Equal(t, "Allow|Deny|Allow", textsOf(p, "main td[data-head=Action]"))
	p.RequireNoBarriers()
	p.Picture("vm-firewall")

	confirm(p, "More", "Trim")
	p.See("/mnt: not trimmed")
	require.Empty(t, p.Errors())
}

// answerWith has the page's requests for a path wait, and then get an answer.
func answerWith(p *browser.Page, path, wait string, status int, body string) {
	p.Eval(fmt.Sprintf(`{
		const inner = fetch
		window.fetch = (path, ...rest) => String(path).endsWith(%q) ? (%s).then(() => new Response(%q, {status: %d})) : inner(path, ...rest)
	}`, path, wait, body, status))
}

func TestAdviceHasAButton(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := logIn(t, servertest.New(t, withPage(t)))
	const alerts = `{"history": [], "open": [{"id": "1", "kind": "pool", "severity": "warning", "node": "web", "object": "pool", "since": "2027-01-01T00:00:00Z",
		"text": "there is no pool", "remedy": {"name": "create-pool"}}]}`
	answerWith(p, "/alerts", "Promise.resolve()", http.StatusOK, alerts)
	p.Click(`header a[href$=alerts]`)
	p.Click("New pool")
	p.Wait(`location.hash.startsWith("#/storage") && document.querySelector("dialog h2")?.textContent === "New pool"`)
}

func TestASlowChangeShowsThatItGoesOn(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := logInAt(t, servertest.New(t, withPage(t)), "#/vms/other")
	answerWith(p, "/start", "new Promise(done => window.release = done)", http.StatusOK, "{}")
	const shown = `getComputedStyle(document.body, "::before").height === "3px"`
	p.Wait("!(" + shown + ")")
	p.Click("Start")
	p.Wait(shown)
	p.Eval("release()")
	p.Wait("!(" + shown + ")")
}
