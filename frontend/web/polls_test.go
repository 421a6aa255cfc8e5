package web_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/snapshot"
	"ringo/storage/ram"
	"ringo/testkit/tier"
	"ringo/testkit/zeroed"
)

// busyNode has running VMs with a snapshot each, named from vm-0 on.
func busyNode(t *testing.T, vms int) *servertest.Site {
	i := servertest.Install(t)
	i.Memory = 1 << 30
	i.Customize = func(h *node.Host) { h.Disks[0].Disk = ram.NewBytes(zeroed.Bytes(t, 4<<30), false) }
	for n := range vms {
		i.More += fmt.Sprintf("  - {name: vm-%d, memory: 2M, kernel: talk, disks: [{volume: main/vm-%[1]d}]}\n", n)
	}
	s := i.Add(servertest.Name, withPage(t))
	startVMs(t, s.Node, 1)
	return s
}

// TestABusyNodeSendsOnlyTheLoadsInSight, which are too many for its event stream.
func TestABusyNodeSendsOnlyTheLoadsInSight(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := logIn(t, busyNode(t, 60))
	p.See("60 of 60 running")
	p.Eval(`import("./app/state.js").then(s => void (window.state = s.state))`)
	p.Wait(`state.loads?.vms["vm-0"]?.memory && !state.loads.vms["vm-59"]`)
	p.Click("Sort by CPU")
	p.Wait(`Object.keys(state.loads.vms).length === 60`)
	p.Eval(`location.hash = "#/vms/vm-59"`)
	p.Wait(`Object.keys(state.loads.vms).join() === "vm-59" && state.vms.get("vm-59").load.memory`)
	require.Empty(t, p.Errors())
}

func TestManySnapshotsAreShownInPartsAndSentOnce(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := busyNode(t, 101)
	p := logIn(t, s)
	rows := func(n int) { p.Wait(fmt.Sprint(`document.querySelectorAll("td[data-head=Age]").length === `, n)) }
	p.Click("All snapshots")
	rows(100)
	p.Click("Show more of the 101")
	rows(101)
	p.Fill("VM, snapshot or node", "vm-100")
	rows(1)

	const unchanged = `performance.getEntriesByName(location.origin + "/v1/snapshots").some(e => e.responseStatus === 304)`
	p.Click("VMs")
	p.Click("All snapshots")
	p.Wait(unchanged)
	rows(100)

	require.NoError(t, s.Node.Snapshots.Take(t.Context(), "vm-0", "later", snapshot.Options{DisksOnly: true}))
	p.Click("VMs")
	p.Click("All snapshots")
	p.See("Show more of the 102")
	require.Empty(t, p.Errors())
}

func TestAListThatIsSortedByLoadPollsOnlyThatColumn(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	a, b := i.AddMember("a", withPage(t)), i.AddMember("b")
	a.FormCluster(b)
	busy, err := b.Node.VMs.Find("other")
	require.NoError(t, err)
	require.NoError(t, busy.Start())
	p := logIn(t, a)
	p.Wait(`document.querySelectorAll(".vms tbody tr").length === 4`)
	// The guests are idle, so the test supplies a load.
	p.Eval(`{
		const ask = fetch
		window.fetch = async (url, options) => {
			const answer = await ask(url, options)
			if (!/since=.*measures=cpu/.test(url)) return answer
			const cluster = await answer.json()
			cluster.changes.measures.cpu["b/other"] = 77
			return Response.json(cluster)
		}
	}`)
	p.Click("Sort by CPU")
	p.Wait(`document.querySelector(".vms tbody tr td[data-head=CPU]").textContent.startsWith("77")`)
	require.Empty(t, p.Errors())
}
