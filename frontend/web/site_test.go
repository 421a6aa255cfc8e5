package web_test

import (
	"flag"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/storage/ram"
	"ringo/testkit/browser"
	"ringo/testkit/cputime"
	"ringo/testkit/zeroed"
)

var (
	measureSite   = flag.Bool("site", false, "run the benchmark")
	siteNodes     = flag.Int("nodes", 16, "the site's nodes")
	sitePerNode   = flag.Int("vms", 125, "the VMs of each node")
	siteSnapshots = flag.Int("snapshots", 10, "the snapshots of each VM")
	siteViews     = flag.String("views", "dashboard,cluster,storage,storage/pools/main,backups,snapshots", "the views that are measured after the list")
)

// idleTime is how long the open list is watched.
const idleTime = 20 * time.Second

// TestSite measures the page at a large site, in real time. The nodes are whole, and their VMs run on the fake hypervisor.
// To be ready within a minute, it has local VMs from each node's ringo.yaml, with volumes in the node's own pool. The
// guests are idle, so their loads have fewer digits than real ones.
func TestSite(t *testing.T) {
	if !*measureSite {
		t.Skip("make bench runs it")
	}
	began := time.Now()
	first := largeSite(t)
	t.Logf("the site is ready after %v", time.Since(began))
	m := openMetered(t, first)
	vms := *siteNodes * *sitePerNode

	listed := fmt.Sprintf(`document.querySelector(".vms tbody tr") &&
		document.querySelector("main .sum").textContent === "%d of %[1]d running"`, vms)
	m.measureOpening("list-first", "vms", 1, listed) // the node does not have the lists of the others yet
	m.measureOpening("list", "vms", 5, listed)
	m.measureIdle("idle", idleTime)
	m.page.Click("Sort by CPU")
	m.measureIdle("sorted-idle", idleTime)

	shown := map[string]string{
		"dashboard":          `document.querySelector(".verdict[role=status]")`,
		"cluster":            fmt.Sprintf(`document.querySelectorAll("[data-node]").length === %d`, *siteNodes),
		"storage":            fmt.Sprintf(`document.querySelectorAll("main td[data-head=Pool]").length === %d`, *siteNodes),
		"storage/pools/main": `document.querySelector("main td[data-head=Volume]")`,
		"backups":            `document.querySelector("main td[data-head='Last backup']")`,
		"snapshots":          `document.querySelector("main td[data-head=Age]")`,
	}
	for view := range strings.FieldsFuncSeq(*siteViews, func(r rune) bool { return r == ',' }) {
		require.Contains(t, shown, view)
		name := strings.Replace(view, "storage/pools/main", "pool", 1)
		m.measureOpening(name, view, 1, shown[view])
		m.measureIdle(name+"-idle", slowestPoll(view))
	}
	require.Empty(t, m.page.Errors())
}

// slowestPoll returns a time within which a view repeats each of its requests.
func slowestPoll(view string) time.Duration {
	if view == "dashboard" {
		return time.Minute
	}
	return 30 * time.Second
}

// largeSite makes the cluster, and returns its first node.
func largeSite(t *testing.T) *servertest.Site {
	i := servertest.Install(t)
	i.Memory, i.CPUs = 8<<30, 64
	i.Customize = func(h *node.Host) { h.Disks[0].Disk = ram.NewBytes(zeroed.Bytes(t, 64<<30), false) }
	var all []*servertest.Site
	for n := range *siteNodes {
		i.More = ""
		for k := range *sitePerNode { // neighbours in the list are on different nodes
			i.More += fmt.Sprintf(`  - {name: app-server-%04d, memory: 2M, kernel: talk, tags: [production, team-%d], `+
				"disks: [{volume: main/app-server-%04[1]d}], nics: [{network: lan}]}\n", k**siteNodes+n, k%10)
		}
		s := i.AddMember(fmt.Sprintf("node%02d", n+1), withPage(t))
		startVMs(t, s.Node, *siteSnapshots)
		all = append(all, s)
	}
	all[0].FormCluster(all[1:]...)
	return all[0]
}

// startVMs gives a node's VMs their volumes and snapshots, and starts them.
func startVMs(t *testing.T, n *node.Node, snapshots int) {
	for _, name := range []string{"demo", "other"} { // of servertest
		require.NoError(t, n.Editor.Delete(name, store.Any))
	}
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	pool, err := p.Use()
	require.NoError(t, err)
	for _, v := range n.VMs.List() {
		require.NoError(t, pool.Create(v.Name(), 50<<30))
		require.NoError(t, v.Start())
		for day := range snapshots {
			name := fmt.Sprintf("daily-2701%02d-0000", day+1)
			require.NoError(t, n.Snapshots.Take(t.Context(), v.Name(), name, snapshot.Options{DisksOnly: true}))
		}
	}
}

// meteredPage is a page that reaches its node through a relay.
type meteredPage struct {
	t        *testing.T
	page     *browser.Page
	received atomic.Int64 // bytes to the browser, with those of HTTP and TLS
}

// openMetered logs in behind the back of the page, which asks for nothing until it is loaded again.
func openMetered(t *testing.T, s *servertest.Site) *meteredPage {
	m := &meteredPage{t: t}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go m.relay(c, s.Address)
		}
	}()
	m.page = browser.Open(t, "https://"+l.Addr().String()+"/#/vms")
	m.page.See("Log in")
	require.Equal(t, true, m.page.Eval(fmt.Sprintf(`fetch("/v1/login", {
		method: "POST", headers: {"Content-Type": "application/json"}, body: JSON.stringify({user: "ann", password: %q}),
	}).then(answer => answer.ok)`, s.Passwords["ann"])))
	return m
}

// relay connects the browser to the node until either closes its side.
func (m *meteredPage) relay(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	var sending sync.WaitGroup
	sending.Go(func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	})
	_, _ = io.Copy(client, io.TeeReader(server, m))
	_ = client.Close()
	sending.Wait()
}

// Write counts bytes to the browser.
func (m *meteredPage) Write(p []byte) (int, error) {
	m.received.Add(int64(len(p)))
	return len(p), nil
}

// siteRow prints a figure for qemu-tests/bench.
func siteRow(name, unit string, value float64) {
	fmt.Printf("site-row page-%s %s %.4g\n", name, unit, value)
}

func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

// measureOpening loads the page with a view some times. The time is the browser's, from the start of the navigation to
// the end of the first frame in which an expression is true.
func (m *meteredPage) measureOpening(name, view string, times int, shown string) {
	var took, bytes, browserCPU, nodesCPU []float64
	m.page.Eval(`history.replaceState(null, "", "#/` + view + `")`)
	for range times {
		time.Sleep(2 * time.Second) // outlasts the node's cache of the overview
		bytesBefore, cpuBefore := m.received.Load(), m.page.CPUTime()
		cpu := cputime.Of(func() {
			m.page.Reload()
			took = append(took, m.page.Eval(`new Promise(done => {
				const look = () => `+shown+` ? setTimeout(() => done(performance.now())) : requestAnimationFrame(look)
				requestAnimationFrame(look)
			})`).(float64))
		})
		bytes = append(bytes, float64(m.received.Load()-bytesBefore))
		browserCPU = append(browserCPU, 1000*(m.page.CPUTime()-cpuBefore).Seconds())
		nodesCPU = append(nodesCPU, 1000*cpu.Seconds())
	}
	m.t.Logf("%s: %.0f ms; requests of the last:\n%s", name, took, m.requests())
	siteRow(name, "ms", median(took))
	siteRow(name+"-browser-cpu", "ms", median(browserCPU))
	siteRow(name+"-nodes-cpu", "ms", median(nodesCPU))
	siteRow(name+"-bytes", "KiB", median(bytes)/1024)
}

// measureIdle leaves the page alone for a while.
func (m *meteredPage) measureIdle(name string, period time.Duration) {
	time.Sleep(2 * time.Second) // until what belongs to the opening has arrived
	m.requests()
	bytesBefore, cpuBefore := m.received.Load(), m.page.CPUTime()
	time.Sleep(period)
	siteRow(name, "kB/s", float64(m.received.Load()-bytesBefore)/1000/period.Seconds())
	siteRow(name+"-browser-cpu", "%", 100*(m.page.CPUTime()-cpuBefore).Seconds()/period.Seconds())
	m.t.Logf("%s: requests:\n%s", name, m.requests())
}

// requests describes those that have ended since the last call, the newest for each path.
func (m *meteredPage) requests() any {
	return m.page.Eval(`(() => {
		const byPath = Map.groupBy(performance.getEntriesByType("resource"), e => new URL(e.name).pathname)
		performance.clearResourceTimings()
		return [...byPath].map(([path, all]) => {
			const e = all.at(-1)
			return all.length + " x " + path + ": " + e.encodedBodySize + " bytes, " + (e.startTime | 0) + " to " + (e.responseEnd | 0) + " ms"
		}).join("\n")
	})()`)
}
