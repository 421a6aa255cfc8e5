package web_test

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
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

// squeezed is a made-up hour in which guests of that size fill the RAM and are then paged.
func squeezed(size, fixed float64) (s v1.Series) {
	s.Dynamic = &v1.DynamicSeries{}
	for i := range 360 {
		late := min(1, max(0, float64(i-90)/180))
		assigned := min(0.05+float64(i)/300, 0.3) + 0.01*math.Sin(float64(i)/9)
		for list, share := range map[*[]float32]float64{
			&s.CPU: 0, &s.Read: 0, &s.Written: 0, &s.Received: 0, &s.Sent: 0, &s.Memory: assigned + fixed/size,
			&s.Dynamic.Size: 1, &s.Dynamic.Demand: assigned * 0.9, &s.Dynamic.Assigned: assigned, &s.Dynamic.Ballooned: late / 4,
			&s.Dynamic.Compressed: late / 8, &s.Dynamic.Shared: late / 16, &s.Dynamic.Swapped: late * late / 5,
		} {
			*list = append(*list, float32(share*size))
		}
	}
	return s
}

func bothSchemes(p *browser.Page, name string) {
	p.Picture(name)
	p.Dark(true)
	p.Picture(name + "-dark")
	p.Dark(false)
}

func TestDynamicMemory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const mib = 1 << 20
	i := servertest.Install(t)
	i.WithSwap(1024*mib, 4098*mib, false)
	for n := range 12 {
		i.More += servertest.DynamicVM(fmt.Sprint("web", n))
	}
	page, err := web.Handler()
	require.NoError(t, err)
	s := i.Add("office", func(c *server.Config) { c.Page = page })
	for _, v := range s.Node.VMs.List()[1:] {
		require.NoError(t, v.Start())
	}
	p := logIn(t, s)
	p.Wait(`document.querySelector("[title*='of 256 MiB, needs']")`)

	// What the node says when it is short. Its stream would replace that.
	p.Eval(`import("./app/state.js").then(s => {
		s.disconnect()
		s.state.connected = true
		s.state.vms.get("web3").status = {state: "waiting", reason: "for memory"}
		s.state.loads.warnings = ["dynamic VMs need over 90 % of the memory that they share"]
		s.changed("load", s.state.loads)
	})`)
	p.See("Warning: dynamic VMs need over 90 %")
	p.Wait(`document.querySelector(".state.waiting")?.title === "for memory"`)
	bothSchemes(p, "memory-vms")

	history, err := json.Marshal(v1.History{Step: 10, Until: time.Now(), Node: squeezed(12*256*mib, 64*mib), VMs: map[string]v1.Series{"web3": squeezed(256*mib, 0)}})
	require.NoError(t, err)
	p.Eval(`(() => {
		const original = window.fetch
		window.fetch = (path, ...rest) => String(path).includes("/history") ? Promise.resolve(Response.json(` + string(history) + `)) : original(path, ...rest)
	})()`)
	p.Click("web3")
	p.See("64 MiB reserved, 256 MiB of swap")
	p.See("compressed 32 MiB")
	p.Wait(`(() => { // each layer lies on the one before
		const canvas = document.querySelector(".stack canvas")
		const column = canvas.getContext("2d").getImageData(canvas.width - 40, 0, 1, canvas.height).data
		const colours = Array.from({length: canvas.height}, (_, y) => "#" + [...column.slice(4 * y, 4 * y + 3)].map(b => b.toString(16).padStart(2, "0")).join(""))
		const tops = ["one", "three", "four", "two"].map(c => colours.indexOf(getComputedStyle(canvas).getPropertyValue("--" + c).trim()))
		return tops.every((y, i) => y > 0 && (!i || y < tops[i - 1]))
	})()`)
	bothSchemes(p, "memory-vm")
	goTo(p, "Node")
	p.See("4 GiB, 1 GiB free")
	p.See("reserved VMs 64 MiB")
	bothSchemes(p, "memory-node")
	p.Eval(`location.hash = "#/vms/other"`)
	p.See("High availability")
	p.Wait(`!document.querySelector(".stack")`)

	v, err := s.Node.VMs.Find("demo")
	require.NoError(t, err)
	p.Eval(`import("./app/state.js").then(s => s.connect())`)
	p.Eval(`location.hash = "#/vms/demo/hardware"`)
	p.Click("Edit memory")
	p.Fill("Memory", "512")
	p.Click("Dynamic memory")
	p.Fill("Minimum", "96")
	p.Choose("Unit of Minimum", "MiB")
	p.Fill("Weight", "300")
	p.Fill("Group", "shop")
	bothSchemes(p, "memory-form")
	p.Click("Save")
	p.See("96 MiB to 512 MiB")
	d := v.Definition()
	require.Equal(t, []any{uint64(96 * mib), uint64(0), 300, "shop"}, []any{d.MemoryMin, d.MemoryMax, d.MemoryWeight, d.MemoryGroup})
	p.Click("Edit memory")
	p.Click("Dynamic memory")
	p.Click("Save")
	p.Wait(noDialog)
	require.False(t, v.Definition().Dynamic())
	require.Empty(t, p.Errors())
}

func TestFailoverCapacity(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	s := servertest.Install(t).AddMember("node1", func(c *server.Config) { c.Page = page })
	c := s.As("ann")
	require.NoError(t, c.Cluster().Create(t.Context(), "office"))
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms/other/protect", client.Any, v1.Protect{}, nil))
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms/other/start", client.Any, nil, nil))
	p := logIn(t, s)
	p.Click("Cluster")
	p.Click("Admission control: reserve memory for one node failure")
	p.See("The cluster lacks failover capacity: after the loss of node node1")
	p.Picture("failover")
	require.Equal(t, 1, s.Cluster(t).Failover)
}
