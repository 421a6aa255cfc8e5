package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

func TestDisksOnThePage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, c, p := rackWithPage(t, servertest.Install(t))
	_, err := c.Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1", "b:data"}})
	require.NoError(t, err)
	require.NoError(t, c.Volumes().Create(t.Context(), "tank/x", 1<<20))
	openPool(p, "tank")
	p.Click("[aria-label='Scrub tank']")
	p.See("no damage")
	p.Click("[aria-label='Evacuate b:data']")
	p.Click("dialog .main")
	p.See("needs 2 places for its copies")
	p.Click("Cancel")
	p.Click("[aria-label='Fail b:data']")
	p.Click("dialog .danger")
	p.See("The copies on b:data wait: volume x needs 2 places")
	p.Picture("pool-disks")
	p.Click("[aria-label='Activate b:data']")
	p.Click("dialog .main")
	p.Wait(noDialog + ` && document.querySelector("[data-lun-state='b:data']").innerText.trim() === "active"`)
	p.Click("[aria-label='Replace b:data']")
	const offer = `[...document.querySelectorAll("dialog option")].find(o => o.value === "c:data")?.textContent`
	p.Wait(offer)
	p.Choose("Unused", p.Eval(offer).(string))
	p.Click("dialog .main")
	p.Wait(noDialog + ` && !document.querySelector("[data-lun='b:data']") && ` + routeIs("a", "c:data", "peer"))
}

func TestSMARTOnThePage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "ssd", Driver: "ram", Disk: nodetest.WornDisk{Disk: ram.NewBytes(make([]byte, 1<<20), false)}})
	}
	page, err := web.Handler()
	require.NoError(t, err)
	p := logIn(t, i.Add(servertest.Name, func(c *server.Config) { c.Page = page }))
	p.Click("Storage")
	p.Click("Disks of the node")
	p.See("41 °C, 93 % worn, 30,000 h")
	p.Click("[aria-label='SMART data of ssd']")
	p.See("93 % of its rated endurance is used")
	p.See("power-on-hours")
	p.Picture("smart")
	require.Empty(t, p.Errors())
}
