package web_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

func textsOf(p *browser.Page, selector string) any {
	return p.Eval(fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.textContent).join("|")`, selector))
}

// TestFailedStartStaysWithItsVM: the reason is shown once, at no other VM, and after a reload.
func TestFailedStartStaysWithItsVM(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	c := s.As("ann")
	fillVolume(t, c, "main/data")
	s.MoveToTrash("main/data")
	const reason = "it is in the trash"
	p := logIn(t, s)
	p.Click("demo")
	p.Click("Start")
	p.See("The last start failed.")
	p.Reload()
	p.See(reason)
	require.NotContains(t, p.Eval("document.body.innerText"), "ringo.yaml")
	p.Click(".tabs a[href$=tasks]")
	p.Wait(`/Start VM demo\s+ann\s+failed/.test(document.querySelector("main").innerText)`)

	p.Click("VMs")
	p.See("start failed")
	p.Click("Start")
	p.See("demo did not start.")
	p.Click("other")
	p.See("Summary")
	require.NotContains(t, p.Eval("document.body.innerText"), reason)

	p.Click("demo")
	p.Click("Hardware")
	confirm(p, "Restore main/data")
	p.Click("Start")
	gone(p, "The last start failed.")
	require.Empty(t, textsOf(p, ".note.wrong"))
	s.Node.Log.Warnf("VM demo-2: not this one")
	s.Node.Log.Warnf("VM demo: this one")
	p.Click(".tabs a[href$=log]")
	p.See("VM demo: this one")
	require.NotRegexp(t, "demo-2|audit", textsOf(p, ".log .text"))
	require.Empty(t, p.Errors())
}

// TestStorageIsGrouped: the parts of a snapshot are no volumes of their own, and only ISOs are offered as such.
func TestStorageIsGrouped(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	c, ctx := s.As("ann"), t.Context()
	iso := make([]byte, 64<<10)
	copy(iso[32<<10:], "\x01CD001")
	require.NoError(t, c.UploadAs(ctx, "main/debian", v1.FormatRaw, bytes.NewReader(iso), int64(len(iso)), nil))
	fillVolume(t, c, "main/data")
	fillVolume(t, c, "main/spare")
	p := logIn(t, s)
	p.Click("demo")
	p.Click("Snapshots")
	for _, name := range []string{"first", "second"} {
		p.Click("Take a snapshot")
		p.Fill("Name", name)
		p.Fill("Description", "<b>the "+name)
		submit(p)
		p.See("<b>the " + name)
		p.Wait(`document.querySelector("td:has(.tag)")?.textContent === "` + name + `current"`)
	}
	confirm(p, "Revert")
	p.Wait(`document.querySelector("td:has(.tag)")?.textContent === "firstcurrent"`)
	require.NotContains(t, textsOf(p, "main button"), "Adopt")

	newVM(p, "new")
	p.Choose("Install from", "ISO in a pool")
	p.Choose("ISO", "main/debian, 64 KiB")
	require.Equal(t, "main/debian, 64 KiB", textsOf(p, "dialog option[value^='main/']"))
	p.Click("Cancel")

	p.Click("Storage")
	p.See("2 snapshots")
	require.Equal(t, "Disks of VMs|data|ISOs|debian|Unused volumes|spare", textsOf(p, ".kind :is(h3, [data-head=Volume])"))
	p.Fill("Find a volume or a VM", "demo")
	gone(p, "spare")
	require.Equal(t, "data", textsOf(p, "td[data-head=Volume]"))
	require.Empty(t, p.Errors())
}

// TestDefaultsFitTheNode creates and starts a VM on a small node, without a change but its name and medium.
func TestDefaultsFitTheNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	p.Size(1366, 660, false)
	newVM(p, "small")
	p.Choose("Install from", "No medium")
	p.Choose("Firmware", "None: the node loads the kernel")
	require.Equal(t, true, p.Eval(`[...document.querySelectorAll("dialog .footer input")].every(e => e.getBoundingClientRect().bottom < innerHeight)`))
	p.Click("Start with the node")
	submit(p)
	v, err := s.Node.VMs.Find("small")
	require.NoError(t, err)
	require.NoError(t, s.Node.VMs.Fits(v.Latest()))
	require.False(t, v.Latest().Autostart)
	require.Empty(t, p.Errors())
}
