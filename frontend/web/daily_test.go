package web_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// focused is the name of the control that has the keyboard.
const focused = `(e => e === document.body ? "" : e.ariaLabel || (e.labels?.[0] ?? e).textContent.trim())(document.activeElement)`

// tabTo presses Tab until a control has the keyboard whose name begins so.
func tabTo(t *testing.T, p *browser.Page, name string) {
	t.Helper()
	reach(t, p, name, "Tab")
}

func reach(t *testing.T, p *browser.Page, name, key string) {
	t.Helper()
	var seen []any
	for range 80 {
		if p.Eval(fmt.Sprintf(`%s.startsWith(%q) && document.activeElement.tagName !== "MAIN"`, focused, name)) == true {
			return
		}
		p.Key(key)
		seen = append(seen, p.Eval(focused+".slice(0, 20)"))
	}
	require.FailNow(t, key+" does not reach "+name, "%q", seen)
}

func TestAVMByKeyboardAlone(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	p.See("other")
	press := func(name, key string) {
		t.Helper()
		tabTo(t, p, name)
		p.Key(key)
	}
	press("New VM", "Enter")
	p.See("New VM on")
	tabTo(t, p, "Name")
	p.Type("keys")
	press("Install from", "N")
	press("Firmware", "N")
	press("Start now", " ")
	press("Create", "Enter")
	p.Wait(`location.hash === "#/vms/keys" && document.querySelector("main .state.stopped")`)

	p.Eval(`location.hash = "#/vms/other"`) // it has a kernel
	p.Wait(`document.querySelector("main .tabs a")?.hash.includes("other")`)
	press("Start", "Enter")
	p.Wait(`document.querySelector("main .state.running")`)
	// As on a busy PC, the terminal is still drawing the old output when the user types.
	p.Eval(`{ const later = setTimeout; window.setTimeout = (f, ms) => later(f, ms || 1000) } void 0`)
	press("Serial console", "Enter")
	p.See("What you type goes to the guest.")
	p.Type("by keys")
	p.Wait(`document.querySelector(".xterm-rows").textContent.includes("by keys")`)
	second := logIn(t, s)
	second.Eval(`location.hash = "#/vms/other/console"`)
	second.See("has the keyboard")
	tabTo(t, second, "Take the keyboard")
	p.Key("Shift-Escape")
	reach(t, p, "Overview", "Shift-Tab")
	p.Key("Enter")
	p.See("Summary")
	require.Empty(t, p.Errors())
}

func TestBootOrderByDraggingAndByKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	require.NoError(t, s.Node.Editor.Define("pc", []byte("{name: pc, memory: 64M, firmware: uefi, disks: [{ram: 1M}], cdroms: [{}], nics: [{network: lan}]}"), ""))
	p := logIn(t, s)
	for _, name := range []string{"pc", "Hardware", "Edit boot", "NIC 0: lan"} {
		p.Click(name)
	}
	order := func(want string) {
		t.Helper()
		p.Wait(`[...document.querySelectorAll(".order li")].map(e => e.textContent[0]).join("") === "` + want + `"`)
	}
	p.Drag(".order li:last-child", ".order li:first-child", func() {})
	order("NDC")
	p.Eval(`void document.querySelector(".order li:last-child").dispatchEvent(new DragEvent("drop", {bubbles: true}))`) // of a file, say
	tabTo(t, p, "Move nic0 down")
	for _, want := range []string{"DNC", "DCN"} {
		p.Key("Enter")
		order(want)
		require.Equal(t, "Move nic0 down", p.Eval(focused))
	}
	tabTo(t, p, "Move nic0 up")
	for _, want := range []string{"DNC", "NDC"} {
		p.Key("Enter")
		order(want)
		require.Equal(t, "Move nic0 up", p.Eval(focused))
	}
	submit(p)
	p.See("boots from nic0, disk0, cdrom0")
	require.Empty(t, p.Errors())
}

// TestScreenInItsOwnWindow opens the screen of a VM on another node, and then the screen of its namesake on this node.
func TestScreenInItsOwnWindow(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	a, b := i.AddMember("node1", withPage(t)), i.AddMember("node2", withPage(t))
	require.NoError(t, a.As("ann").Cluster().Create(t.Context(), "office"))
	require.NoError(t, b.As("ann").Cluster().Join(t.Context(), a.Address))
	a.AddDesktop("desk").VGA().Fill(0, 0, 1, 1, 1<<16)
	b.AddDesktop("desk").VGA().Fill(0, 0, 1, 1, 2<<16)
	p := logIn(t, a)
	p.Eval(`{ const inner = open; window.open = (...all) => window.popup = inner(...all) }`)
	for _, node := range []int{2, 1} {
		p.Eval(fmt.Sprintf(`import("./app/state.js").then(s => s.visit("node%d", "#/vms/desk/screen"))`, node))
		showsPixel(p, 0, 0, uint32(node)<<16)
		p.Click("New window")
		p.Wait(fmt.Sprintf(`window.popup?.document.querySelector("main.alone canvas")?.getContext("2d").getImageData(0, 0, 1, 1).data[0] === %d`, node))
	}
	p.Eval(`popup.close()`)
	require.Empty(t, p.Errors())
}

func TestPlotsOfADayToAYear(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := logIn(t, servertest.New(t, withPage(t)))
	p.Eval(`{
		const inner = fetch, wave = top => Array.from({length: 672}, (_, i) => top * (1 + Math.sin(i / 15)) / 2)
		const demo = {cpu: wave(80), memory: wave(8e6), read: wave(1e6), written: wave(5e5), received: wave(1e4), sent: wave(2e4)}
		window.fetch = (path, ...rest) => {
			const query = new URL(path, location).searchParams
			const step = query.has("week") ? 900 : {month: 14400, year: 86400}[query.get("range")]
			return step ? Promise.resolve(Response.json({step, until: new Date(), vms: {[query.get("vm")]: demo}})) : inner(path, ...rest)
		}
	}`)
	p.Click("demo")
	for period, days := range map[string]int{"day": 1, "week": 7, "month": 31, "year": 366} {
		p.Choose("Period", "Last "+period)
		p.ClickAt(".plot .u-over", 0.1, 0.5)
		p.Picture("plots-" + period)
		p.Wait(fmt.Sprintf(`(text => Math.abs((Date.now() - new Date(text.length > 8 ? text : new Date().toDateString() + " " + text)) / 864e5 - 0.9 * %[1]d) < Math.max(0.1, %[1]d / 100))(
			document.querySelector(".plot .legend li").textContent)`, days))
	}
	require.Empty(t, p.Errors())
}

func TestACopyStartsWithTheNodeOnlyIfChosen(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	file := backUp(p, "other")
	for name, chosen := range map[string]bool{"off": false, "on": true} {
		finish := func(name string) {
			if chosen {
				p.Click("Start with the node")
			}
			submit(p)
			p.Wait(`location.hash === "#/vms/` + name + `"`)
			v, err := s.Node.VMs.Find(name)
			require.NoError(t, err)
			require.Equal(t, chosen, v.Latest().Autostart, name)
			p.Reload() // without the dialog of a restore's notes
		}
		newVM(p, "clone-"+name)
		p.Choose("Install from", "Clone of a VM")
		p.Choose("VM to clone", "other")
		p.Click("Start now")
		finish("clone-" + name)
		chooseBackup(p, file)
		p.See("other of")
		p.Fill("Name", "restored-"+name)
		finish("restored-" + name)
	}
	newVM(p, "new")
	p.Click("Start with the node")
	p.Choose("Install from", "No medium")
	require.Equal(t, false, p.Eval(`document.querySelectorAll("dialog .footer input")[1].checked`), "the choice is kept")
	require.Empty(t, p.Errors())
}
