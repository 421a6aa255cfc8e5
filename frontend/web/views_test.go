package web_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/testkit/tier"
)

// unusable lists the controls that the keyboard cannot reach or that have no name, and what is wider than the window.
const unusable = `[
	...[...document.querySelectorAll("main :is(a, button, input, select, textarea, summary)")].filter(e => e.getClientRects().length && !e.closest(".xterm") &&
		(e.tabIndex < 0 || !(e.ariaLabel || e.textContent.trim() || e.labels?.length))).map(e => e.outerHTML),
	...[document.documentElement, document.querySelector("main")].filter(e => e.scrollWidth > e.clientWidth).map(e => e.tagName + " is too wide"),
].join("\n")`

// TestEveryView shows each view of a cluster with 16 nodes and 500 VMs, on a laptop and, in the dark theme, on a phone.
// With RINGO_LOOK it takes their pictures.
func TestEveryView(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := office(t)[0]
	cluster := crowd(16, 33, func(i int) string { return fmt.Sprint("node", i+1) })
	var volumes []v1.Volume
	for i := range cluster.VMs {
		vm := &cluster.VMs[i]
		vm.Addresses, vm.Uptime, vm.Load = []string{fmt.Sprintf("10.20.%d.%d", i/200, 10+i%200)}, float64(i*7919), v1.Load{CPU: float64(i % 90), Memory: 3 << 30}
		if i%97 == 5 {
			vm.State, vm.Failure = v1.StateStopped, "volume tank/"+vm.Name+": there is no volume of this name"
		}
		disk := v1.Volume{Name: "main/" + vm.Name + "-disk0", Size: 64 << 30, Used: 9 << 30, InUse: true, UsedBy: v1.NamesOf(vm.Name)}
		volumes = append(volumes, disk, v1.Volume{Name: disk.Name + "@daily", Snapshot: true}, v1.Volume{Name: "main/" + vm.Name + "@daily+vm", Snapshot: true})
	}
	require.GreaterOrEqual(t, len(cluster.VMs), 500)
	text, err := json.Marshal(volumes)
	require.NoError(t, err)
	p := logIn(t, s)
	p.See("4 of 4 running")
	own := p.Eval(`import("./app/state.js").then(s => [...s.state.vms.keys()][0])`).(string)
	shows(p, cluster)
	p.Eval(`{
		const inner = fetch, volumes = JSON.stringify(` + string(text) + `)
		window.fetch = (path, ...rest) => String(path).endsWith("/volumes") ? Promise.resolve(new Response(volumes)) : inner(path, ...rest)
	}`)
	views := strings.Fields(`dashboard alerts tasks log vms folders snapshots storage storage/pools/main storage/sans storage/shares storage/disks
		storage/trash network network/node firewall backups replicas cluster node users audit account vms/` + own)
	for _, tab := range []string{"console", "hardware", "cloud-init", "options", "snapshots", "backups", "firewall", "tasks", "log", "yaml"} {
		views = append(views, "vms/"+own+"/"+tab)
	}
	for _, view := range views {
		p.Eval(`location.hash = "#/` + view + `"`)
		p.Eval(`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))`)
		p.Wait(`!document.querySelector("main").innerText.includes("Loading…")`)
		for device, size := range map[string][2]int{"laptop": {1366, 768}, "phone": {390, 800}} {
			p.Size(size[0], size[1], device == "phone")
			p.Dark(device == "phone")
			p.Eval(`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))`)
			if os.Getenv("RINGO_LOOK") != "" {
				p.Picture("view-" + device + "-" + strings.NewReplacer("/"+own, "-vm", "/", "-").Replace(view))
			}
			if found := p.Eval(unusable).(string) + p.Barriers(); found != "" {
				t.Errorf("%s on a %s: %s", view, device, found)
			}
		}
	}
	require.Empty(t, p.Errors())
}
