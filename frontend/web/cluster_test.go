package web_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// office is three nodes of a cluster with a page, and with VMs that run.
func office(t *testing.T) (all []*servertest.Site) {
	i := servertest.Install(t)
	page, err := web.Handler()
	require.NoError(t, err)
	ask := func(s *servertest.Site, method, path string, in any) {
		t.Helper()
		require.NoError(t, s.As("ann").Do(t.Context(), method, path, client.Any, in, nil))
	}
	for n := range 3 {
		s := i.AddMember(fmt.Sprintf("node%d", n+1), func(c *server.Config) { c.Page = page })
		all = append(all, s)
		for _, name := range []string{"other", "demo"} {
			require.NoError(t, s.Node.Editor.Delete(name, "*"))
		}
		if n == 0 {
			ask(s, http.MethodPost, "/v1/cluster", v1.NewCluster{Name: "office"})
			continue
		}
		ask(s, http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: all[0].Address})
	}
	for _, name := range []string{"web", "mail", "shop", "build"} {
		ask(all[0], http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 8 << 20, Kernel: "talk"})
		ask(all[0], http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{})
		ask(all[0], http.MethodPost, "/v1/vms/"+name+"/start", nil)
	}
	return all
}

// logIn opens the page of a node as ann.
// logIn leaves the page at the list of VMs.
func logIn(t *testing.T, s *servertest.Site) *browser.Page { return logInAt(t, s, "#/vms") }

func logInAt(t *testing.T, s *servertest.Site, view string) *browser.Page {
	p := browser.Open(t, "https://"+s.Address+"/"+view)
	p.Fill("User", "ann")
	p.Fill("Password", s.Passwords["ann"])
	p.Key("Enter")
	p.See("Log out")
	return p
}

// groups has the views that are not the first of their group.
var groups = map[string]string{
	"Tasks": "Dashboard", "Log": "Dashboard", "Firewall": "Network", "Replicas": "Backups", "Node": "Cluster", "Audit log": "Users",
}

// goTo goes to such a view by the navigation.
func goTo(p *browser.Page, view string) {
	p.Click(groups[view])
	p.Click(view)
}

// openPool goes to a pool of a cluster with several nodes.
func openPool(p *browser.Page, name string) {
	p.Click("Storage")
	p.Click(name)
}

func TestANodeWithoutQuorumSaysSo(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all := office(t)
	p := logIn(t, all[0])
	p.Click("Cluster")
	p.See("Cluster office")
	require.NotContains(t, p.Eval("document.body.innerText"), "may be outdated")
	all[1].Fail()
	all[2].Fail()
	p.See("what it shows of the cluster may be outdated")
}

// TestDrag moves a VM with the mouse.
func TestDrag(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all := office(t)
	p := logIn(t, all[0])
	p.Click("Cluster")
	p.See("Cluster office")
	p.Wait(`document.querySelector(".map .movable")`)
	where := func() string {
		for _, v := range all[0].Cluster(t).VMs {
			if v.Name == "web" {
				return v.Node
			}
		}
		return ""
	}
	p.Wait(`document.querySelectorAll(".plan line[data-link=up]").length === 3`)
	p.Picture("cluster")
	for i := range 3 {
		if i == 1 { // the page may show another node meanwhile
			p.Choose("Act through", "node3")
			p.Wait(`location.hash.endsWith("node=node3") && document.querySelector(".map")`)
		}
		from := where()
		to := map[string]string{"node1": "node2", "node2": "node3", "node3": "node1"}[from]
		vm := func(node string) string { return "[data-node=" + node + "] .movable[title^=web]" }
		p.Wait(`document.querySelector("` + vm(from) + `")`)
		p.Drag(vm(from), "[data-node="+to+"]", func() {
			p.Wait(`document.querySelector("[data-node=` + to + `].yes.over")`)
		})
		p.Wait(`document.querySelector("` + vm(to) + `")`)
		require.Equal(t, to, where())
	}
	require.Empty(t, p.Errors())
}

// loggedIn is the page of a node, as an administrator has it.
func loggedIn(t *testing.T) *browser.Page {
	_, address, password := site(t)
	p := browser.Open(t, address+"/#/vms")
	p.Fill("User", "ann")
	p.Fill("Password", password)
	p.Key("Enter")
	p.See("Log out")
	return p
}

// TestSlowMove: a node that cannot take a VM says why, and a move that takes long shows how far it
// is and can be canceled.
func TestSlowMove(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := loggedIn(t)
	shows(p, crowd(3, 2, func(i int) string { return fmt.Sprintf("node%d", i+1) }))
	p.Eval(`(() => {
		const last = window.fetch
		const answer = x => Promise.resolve(new Response(JSON.stringify(x)))
		window.moves = []
		window.fetch = (path, o) => {
			path = String(path)
			if (path.endsWith("/obstacles?to=node3")) return answer(["it has no network lan"])
			if (path.includes("/obstacles?")) return answer([])
			if (path.endsWith("/vms/vm-1-1/move")) window.moves.push(o.body)
			if (path.endsWith("/move")) return answer({id: "slow", state: "running"})
			if (o?.method === "DELETE") window.canceled = true
			if (path.endsWith("/tasks/slow")) return answer(window.canceled ? {state: "canceled"} : {state: "running", done: 45, total: 100})
			return last(path, o)
		}
	})()`)
	// What is shown changes all the time, and the keyboard keeps its place. A menu of the browser
	// has taken the end of two presses.
	p.Eval(`document.body.dispatchEvent(new PointerEvent("pointerdown", {bubbles: true, button: 0}))`)
	p.Eval(`document.body.dispatchEvent(new MouseEvent("contextmenu", {bubbles: true}))`)
	p.Eval(`document.body.dispatchEvent(new PointerEvent("pointerdown", {bubbles: true, button: 2}))`)
	const place = `document.querySelector("[data-node=node2] .movable")`
	p.Eval(place + `.focus()`)
	p.Eval(`void (cluster.members[1].load.cpu += 640, window.last = document.activeElement)`)
	p.Wait(`!window.last.isConnected`)
	require.Equal(t, true, p.Eval(`document.activeElement === `+place))

	const vm = "[data-node=node1] .movable"
	for range 2 {
		p.Drag(vm, "[data-node=node3]", func() {
			p.Wait(`document.querySelector("[data-node=node3].no.over .why").textContent === "it has no network lan"`)
		})
		p.See("vm-1-1 cannot migrate to node3: it has no network lan")
	}
	p.Drag(vm, "[data-node=node2]", func() {
		p.Wait(`document.querySelector("[data-node=node2].yes.over")`)
		p.Key("Escape")
	})
	p.Wait(`!document.querySelector(".yes, .over, .ghost")`)
	require.Equal(t, float64(0), p.Eval("moves.length"))

	for _, drag := range []func(string, string, func()){p.Drag, p.DragByFinger} {
		p.Wait(`document.querySelector("` + vm + `")`)
		p.Eval("window.canceled = false")
		drag(vm, "[data-node=node2]", func() { p.Wait(`document.querySelector("[data-node=node2].yes.over")`) })
		p.Wait(`document.querySelector("[data-node=node2]").textContent.includes("45 %")`)
		p.Click("Cancel the migration of vm-1-1")
		p.Wait(`!document.querySelector(".arriving")`)
		p.See("vm-1-1 stays where it is")
	}
	require.Equal(t, `{"to":"node2"} {"to":"node2"}`, p.Eval(`moves.join(" ")`))
	require.Equal(t, "#/cluster", p.Eval("location.hash"), "the end of a drag is no click")
	require.Empty(t, p.Errors())
}

// TestOthersMoves: what others move is on the map too, and can be canceled if that is one task.
func TestOthersMoves(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := loggedIn(t)
	c := crowd(3, 2, func(i int) string { return fmt.Sprintf("node%d", i+1) })
	c.Moves = []v1.Moving{
		{VM: "vm-1-1", From: "node1", To: "node3", Done: 30, Total: 120, Task: "far"},
		{VM: "vm-2-1", From: "node2", To: "node3", Done: 60, Total: 120},
	}
	shows(p, c)
	p.Wait(`document.querySelector("[data-node=node3]").textContent.includes("25 %")`)
	p.Wait(`document.querySelector("[data-node=node3]").textContent.includes("50 %")`)
	require.Equal(t, float64(2), p.Eval(`document.querySelectorAll(".leaving").length`))
	require.Equal(t, float64(1), p.Eval(`document.querySelectorAll(".arriving button").length`), "the other one is a part of something larger")
	p.Eval(`(() => {
		const last = window.fetch
		window.fetch = (path, o) => {
			if (o?.method !== "DELETE") return last(path, o)
			window.canceled = path
			window.cluster.moves = []
			return Promise.resolve(new Response("{}"))
		}
	})()`)
	p.Click("Cancel the migration of vm-1-1")
	p.Wait(`window.canceled === "/v1/nodes/node1/tasks/far"`)
	p.Wait(`!document.querySelector(".arriving, .leaving")`)
	require.Empty(t, p.Errors())
}

// TestBalance: the page says what would move, and moves it. It names a VM that finds no node.
func TestBalance(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := loggedIn(t)
	c := crowd(2, 2, func(i int) string { return fmt.Sprintf("node%d", i+1) })
	c.VMs = append(c.VMs, v1.ClusterVM{Name: "saved", Protected: true, State: v1.StateStopped, Reason: v1.ReasonHibernated})
	c.VMs = append(c.VMs, v1.ClusterVM{Name: "giant", Protected: true, State: v1.StateStopped, Unplaced: true, Reason: "finds no node: it needs 1024 MiB of memory"})
	shows(p, c)
	p.Eval(`(() => {
		const last = window.fetch
		const answer = x => Promise.resolve(new Response(JSON.stringify(x)))
		const node = (name, was, is) => ({name, cpus: 4, "memory-before": was, "memory-after": is, "cpu-before": 0, "cpu-after": 0})
		window.asked = []
		window.fetch = (path, o) => {
			path = String(path)
			if (path.endsWith("/vms/giant/stop")) {
				window.asked.push(path)
				window.cluster.vms.pop()
				return answer({})
			}
			if (path.endsWith("/tasks/even")) return answer({state: "done"})
			if (!path.endsWith("/cluster/balance")) return last(path, o)
			if (o.method === "GET") return answer(window.asked.length > 1 ? {version: "8", moves: [], nodes: [], why: "the nodes have much the same load"}
				: {version: "7", moves: [{vm: "vm-2-1", from: "node2", to: "node1"}], nodes: [node("node1", 0, 2 ** 30), node("node2", 2 ** 31, 2 ** 30)]})
			window.asked.push(o.headers["If-Match"])
			return answer({id: "even", state: "running"})
		}
	})()`)
	p.Wait(`document.querySelector(".troubles").textContent === "giant finds no node: it needs 1024 MiB of memory"`)
	require.Equal(t, 1, strings.Count(p.Eval("document.body.innerText").(string), "Do not start"), "a hibernated VM waits for no node")
	p.Click("Do not start")
	p.Wait(`!document.querySelector(".troubles").textContent`)
	p.Click("Balance")
	p.See("vm-2-1 from node2 to node1")
	p.See("2 GiB → 1 GiB")
	p.Picture("balance")
	p.Click("Migrate them")
	p.See("The cluster is balanced")
	require.Equal(t, `/v1/vms/giant/stop "7"`, p.Eval(`asked.join(" ")`))
	p.Click("Balance")
	p.See("No VM should migrate: the nodes have much the same load")
	require.Empty(t, p.Errors())
}

// crowd is a cluster of so many nodes, as the API would show it.
func crowd(n, vms int, name func(int) string) v1.Cluster {
	c := v1.Cluster{Name: "office", Self: name(0), Members: []v1.Member{}, VMs: []v1.ClusterVM{}, Links: []v1.Link{}}
	now := time.Now()
	for i := range n {
		c.Members = append(c.Members, v1.Member{
			Name: name(i), Addresses: []string{}, CPUs: 32, Votes: i < 7, Leads: i == 1, Health: v1.Health{OK: true, Problems: []string{}},
			Memory: v1.Memory{Total: 256 << 30, Free: uint64(256-4*(i%50)) << 30}, Load: v1.Load{CPU: float64(i * 371 % 3200)},
		})
		for k := range vms * (i%3 + 1) / 2 {
			c.VMs = append(c.VMs, v1.ClusterVM{Name: fmt.Sprintf("vm-%d-%d", i+1, k+1), Node: name(i), Protected: true, State: []string{"running", "running", "paused"}[k%3], Memory: 4 << 30})
		}
		for j := range n {
			if i == j {
				continue
			}
			for w, network := range []string{"wire", "storage"}[:1+n%2] {
				l := v1.Link{Node: name(i), Peer: name(j), Address: fmt.Sprintf("10.%d.0.%d", w, j+1), Network: network, State: v1.LinkUp, Since: now.Add(-time.Hour), RoundTrip: 0.2 + float64((i+j)%7)/10}
				switch {
				case i+j == 2 && w == 0 && n > 2:
					l.State = v1.LinkLost
					l.RoundTrip = 0
					l.Loss = 100
					l.Since = now.Add(-75 * time.Second)
				case i+j == 1 && n > 2:
					l.Loss = 7
				case i+j == 2*n-3 && n > 2:
					l.State, l.RoundTrip = v1.LinkUnmeasured, 0
				}
				c.Links = append(c.Links, l)
			}
		}
	}
	return c
}

// shows has the page find another cluster than there is. The page polls a small one ten times
// as often, so that tests do not wait for a change.
func shows(p *browser.Page, c v1.Cluster) {
	text, _ := json.Marshal(c)
	p.Eval(`(() => {
		window.original ??= window.fetch
		window.interval ??= window.setInterval.bind(window)
		window.setInterval = (f, ms) => window.interval(f, window.cluster.members.length <= 3 ? ms / 10 : ms)
		window.cluster = ` + string(text) + `
		window.fetch = (path, ...rest) => String(path).split("?")[0].endsWith("/cluster") ? Promise.resolve(new Response(JSON.stringify(window.cluster))) : window.original(path, ...rest)
		location.hash = "#/vms"
	})()`)
	p.Wait(`document.querySelector("h1").textContent === "VMs"`)
	p.Eval(`location.hash = "#/cluster"`)
	p.Wait(`document.querySelectorAll("[data-node]").length === ` + fmt.Sprint(len(c.Members)))
}

// TestSizes: clusters of two to 64 nodes fit on a screen and on a phone, whatever their names.
func TestSizes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := loggedIn(t)
	plain := func(i int) string { return fmt.Sprintf("node%d", i+1) }
	for _, n := range []int{2, 3, 5, 8, 12, 64} {
		for _, phone := range []bool{false, true} {
			p.Dark(phone)
			if phone {
				p.Size(390, 844, true)
			} else {
				p.Size(1280, 1000, false)
			}
			shows(p, crowd(n, 8, plain))
			if os.Getenv("RINGO_LOOK") != "" {
				p.Picture(fmt.Sprintf("map-%d-%t", n, phone))
			}
			require.Equal(t, true, p.Eval("document.documentElement.scrollWidth <= innerWidth"), "%d nodes, phone: %t", n, phone)
		}
	}
	p.Size(1280, 1000, false)
	p.Dark(false)
	const evil = `<img src=x onerror="document.title='broken in'">`
	c := crowd(3, 2, func(i int) string {
		return []string{evil, "a-node-with-a-name-that-is-as-long-as-the-name-of-a-node-can-be", `"]\n' x`}[i]
	})
	c.VMs[0].Name = evil + evil
	c.Members[2].Problem = evil
	shows(p, c)
	if os.Getenv("RINGO_LOOK") != "" {
		p.Picture("map-names")
	}
	p.See(evil)
	p.See(`"]\n' x does not answer`)
	require.Equal(t, float64(1), p.Eval(`document.querySelectorAll(".node.dead").length`))
	require.Equal(t, float64(1), p.Eval(`document.querySelectorAll(".plan line[data-link=lost]").length`))
	require.Equal(t, float64(0), p.Eval(`document.querySelectorAll("main img").length`))
	require.Equal(t, true, p.Eval("document.documentElement.scrollWidth <= innerWidth"))
	require.Empty(t, p.Errors())
}

func TestPlacementRules(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := office(t)[0]
	p := logIn(t, s)
	for _, name := range []string{"web", "Options", "Edit high availability", "dialog .nodes label:nth-of-type(3)"} {
		p.Click(name)
	}
	p.Fill("Affinity group", "shop")
	submit(p)
	p.See("preferably node3")
	p.Click("Cluster")
	p.Click("Balance automatically")
	require.Eventually(t, func() bool { return s.Cluster(t).AutoBalance }, time.Minute, 50*time.Millisecond)
	rules, err := s.As("ann").VMs().Protection(t.Context(), "web")
	require.NoError(t, err)
	require.Equal(t, v1.Protect{Nodes: "node3", Together: "shop"}, rules)
	require.Empty(t, p.Errors())
}

func TestFaultToleranceSwitch(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := logIn(t, office(t)[0])
	for _, name := range []string{"web", "Edit fault tolerance", "Continue without a restart when its node fails"} {
		p.Click(name)
	}
	submit(p)
	p.See("Added latency")
	p.Click("Cluster")
	p.See("fault-tolerant, secondary on node")
	require.Empty(t, p.Errors())
}
