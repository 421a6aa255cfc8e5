package web_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/testkit/tier"
)

// TestErrorBoxes: a failed task is shown until it is closed, also after a reconnect or a reload.
// Few are shown at once, and they cover no control. Uptime goes on across a reload.
func TestErrorBoxes(t *testing.T) {
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	s := servertest.New(t, func(c *server.Config) { c.Page = page })
	vm, err := s.Node.VMs.Find("other")
	require.NoError(t, err)
	require.NoError(t, vm.Start())
	c := s.As("ann")
	failTask := func(name string) {
		const broken = "QFI\xfb is no qcow2 image"
		require.Error(t, c.Upload(t.Context(), "main/"+name, strings.NewReader(broken), int64(len(broken)), nil))
	}
	failTask("before")
	p := logIn(t, s)
	boxes := func() any {
		return p.Eval(`[...document.querySelectorAll(".tasks .wrong")].map(e => e.textContent.match(/main\/(\w+)/)[1]).slice(0, 3).join(" ")`)
	}
	// Events keep their order, so a new failure shows that all older ones have arrived.
	report := func(name string) {
		failTask(name)
		p.See("Upload main/" + name + ": ")
	}
	p.See("1 failed")
	require.Empty(t, boxes(), "an old failure is counted, and does not open the pane")
	report("first")
	require.Equal(t, "first before", boxes())
	p.Click("Close")
	gone(p, "main/first")
	p.Click("Recent tasks")
	p.Click("Close")
	p.Reload()
	p.See("1 of 2 running")

	p.Eval(`import("./app/state.js").then(s => s.disconnect())`)
	failTask("missed")
	p.Eval(`import("./app/state.js").then(s => s.connect())`)
	report("second")
	require.Equal(t, "second missed", boxes())

	for i := range 5 {
		failTask(fmt.Sprint("many", i))
	}
	report("last")
	require.Equal(t, "last many4 many3", boxes())
	for _, phone := range []bool{true, false} {
		p.Size(map[bool]int{true: 390, false: 1280}[phone], 800, phone)
		require.Equal(t, "", p.Eval(`[...document.querySelectorAll("header :is(a, button), main :is(a, button, input)")].filter(e => {
			const a = e.getBoundingClientRect()
			return [...document.querySelectorAll(".tasks")].map(n => n.getBoundingClientRect())
				.some(b => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom)
		}).map(e => e.textContent).join(", ")`), "covered controls; phone: %t", phone)
	}
	p.Picture("errors")

	time.Sleep(3*time.Second - vm.Status().Uptime)
	before := vm.Status().Uptime.Seconds()
	p.Reload()
	p.See("Log out")
	report("reloaded")
	require.Equal(t, "reloaded last many4", boxes())
	sent := p.Eval(`import("./app/state.js").then(s => s.state.vms.get("other").uptime)`)
	require.Greater(t, sent, before-1, "the uptime from which the page counts on")
	require.Empty(t, p.Errors())
}

// TestOrderWithinOneMillisecond: a script begins several tasks in a millisecond, which is all that a browser's Date resolves.
func TestOrderWithinOneMillisecond(t *testing.T) {
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	p := logIn(t, servertest.New(t, func(c *server.Config) { c.Page = page }))
	p.Eval(`import("./app/state.js").then(s => {
		for (const [id, fraction] of [["item2", ".00005"], ["item3", ".0001"], ["item1", ""]]) {
			const time = "2020-01-01T00:00:00" + fraction + "Z"
			s.state.tasks.set(id, {id, what: "upload " + id, user: "ann", state: "running", done: 0, total: 0, started: time})
			s.state.log.push({seq: 0, time, level: "info", text: "entry " + id})
		}
		s.changed("tray")
	})`)
	order := func(selector string) any {
		return p.Eval(`document.querySelector("` + selector + `").textContent.match(/item\d/g).join(" ")`)
	}
	p.See("Upload item1")
	assert.Equal(t, "item1 item2 item3", order(".tasks"))
	goTo(p, "Log")
	p.See("entry item1")
	assert.Equal(t, "item1 item2 item3", order(".log"))
	goTo(p, "Tasks")
	p.See("Duration")
	assert.Equal(t, "item3 item2 item1", order("main table"))
	require.Empty(t, p.Errors())
}

// TestLogAfterNodeRestart: a node numbers its log from the start at each boot, while the
// page still has the entries of the boot before.
func TestLogAfterNodeRestart(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	s := servertest.New(t, func(c *server.Config) { c.Page = page })
	p := logIn(t, s)
	p.Eval(`import("./app/state.js").then(s => {
		s.state.log = Array.from({length: 200}, (_, seq) => ({seq, time: "2020-01-01T00:00:00Z", level: "info", text: "earlier boot " + seq}))
	})`)
	goTo(p, "Log")
	p.See("earlier boot 199")
	s.Node.Log.Errorf("this boot")
	p.See("this boot")
	require.EqualValues(t, 200, p.Eval(`document.querySelectorAll('.log time[datetime^="2020"]').length`))
	require.EqualValues(t, 200, p.Eval(`document.querySelector(".log").textContent.match(/earlier boot/g).length`))
	require.Empty(t, p.Errors())
}
