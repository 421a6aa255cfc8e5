package web_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestBulkActions applies to what is selected and found, and goes on after a failure.
func TestBulkActions(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withPage(t)) // demo lacks its volume
	p := logIn(t, s)
	p.See("0 of 2 running")
	p.Click("Select all")
	p.Click("Start the selected VMs")
	submit(p)
	p.See("Start has failed for 1 of 2 VMs.\ndemo: ")
	p.See("1 of 2 running")
	p.Fill("main [type=search]", "running")
	p.See("1 selected")
	p.Click("Add tags")
	p.Fill("Tags", "prod")
	submit(p)
	p.Fill("Search nodes and VMs", "prod")
	p.Wait(`[...document.querySelectorAll(".tree a")].map(a => a.textContent).join() === "web,other"`)
	require.Empty(t, p.Errors())
}

// TestThousandVMs: the list and the tree have elements only for what is in sight.
func TestThousandVMs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := logIn(t, servertest.New(t, withPage(t)))
	p.See("0 of 2 running")
	p.Eval(`import("./app/state.js").then(s => {
		for (let i = 1; i <= 1000; i++) {
			const vm = {...s.state.vms.get("other"), name: "vm-" + i, state: "running"}
			s.state.vms.set(vm.name, vm)
			s.changed("vm", vm)
		}
	})`)
	p.See("1000 of 1002 running")
	require.Less(t, p.Eval(`document.querySelectorAll(".vms tr, .tree li").length`), 150.0)
	t.Log("ms to sort and draw the list, ten times:", p.Eval(`(async () => {
		const times = []
		while (times.length < 10) {
			const begin = performance.now()
			document.querySelector("[aria-label='Sort by Name']").click()
			await Promise.resolve()
			document.body.offsetHeight
			times.push(Math.round(performance.now() - begin))
		}
		return times.join(" ")
	})()`))
	for _, box := range []string{".vms", ".tree"} {
		p.Eval(`void document.querySelector("` + box + `").scrollTo(0, 1e6)`)
		p.Wait(`document.querySelector("` + box + `").textContent.includes("vm-1000")`)
	}
	p.Picture("thousand")
	p.Click("Select all")
	p.See("1002 selected")
	require.Empty(t, p.Errors())
}

// TestHAVMThatMayNotStartYetIsListed, although the node to which it is assigned has no events of it.
func TestHAVMThatMayNotStartYetIsListed(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	c := crowd(2, 0, func(i int) string { return []string{s.Name, "far"}[i] })
	status := v1.VMStatus{State: v1.StatusWaiting, Reason: v1.ReasonNoQuorum}
	c.VMs = append(c.VMs, v1.ClusterVM{Name: "shop", Node: s.Name, Protected: true, State: v1.StateStopped, Status: status})
	shows(p, c)
	p.Click("VMs")
	p.See("0 of 3 running")
	p.Wait(`document.querySelector(".vms .state.waiting")?.title === "the node has no quorum"`)
	require.Empty(t, p.Errors())
}

func TestVMThatIsPausedWithoutQuorumOffersNoResume(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	c := crowd(2, 0, func(i int) string { return []string{s.Name, "far"}[i] })
	c.VMs = append(c.VMs,
		v1.ClusterVM{Name: "desk", Node: "far", State: v1.StatePaused, Status: v1.VMStatus{State: v1.StatusPaused}},
		v1.ClusterVM{
			Name: "shop", Node: "far", Protected: true, State: v1.StatePaused,
			Status: v1.VMStatus{State: v1.StatusPaused, Reason: v1.ReasonNoQuorum},
		},
	)
	shows(p, c)
	p.Click("VMs")
	const row = `[...document.querySelectorAll(".vms tr")].find(row => row.textContent.includes(%q))?.textContent`
	p.Wait(fmt.Sprintf(row+`.includes("Resume")`, "desk"))
	p.Wait(fmt.Sprintf(row+`.includes("Resume") === false`, "shop"))
	require.Empty(t, p.Errors())
}

// TestCloneOfATemplateKeepsItsAutostart, as with ringoctl.
func TestCloneOfATemplateKeepsItsAutostart(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withPage(t))
	_, err := s.As("ann").VMs().Define(t.Context(), v1.NewDefinition{Text: "{name: gold, memory: 8M, kernel: talk, template: true, autostart: false}"})
	require.NoError(t, err)
	p := logIn(t, s)
	p.Click("gold")
	p.Click("New VM from template")
	p.Fill("dialog input", "copy")
	submit(p)
	p.Wait(`location.hash === "#/vms/copy"`)
	require.False(t, s.FindVM("copy").Latest().Autostart)
	require.Empty(t, p.Errors())
}

// TestTheListFollowsOtherNodesByTheirChanges, and fetches no volumes for its column Disks.
func TestTheListFollowsOtherNodesByTheirChanges(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	r, _, p := rackWithPage(t, servertest.Install(t))
	ctx, b := t.Context(), r.Nodes[1].As("ann")
	p.Click("VMs")
	p.Eval(`performance.clearResourceTimings()`)
	const row = `[...document.querySelectorAll(".vms tbody tr")].find(r => r.textContent.includes("shop"))`

	require.NoError(t, b.Volumes().Create(ctx, "main/shop", 3<<20))
	_, err := b.VMs().Create(ctx, v1.Definition{Name: "shop", Memory: 8 << 20, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "main/shop"}}})
	require.NoError(t, err)
	p.Wait(row + `?.querySelector("[data-head=Disks]").textContent.startsWith("3")`)
	_, err = b.VMs().Act(ctx, "shop", client.Any, v1.ActionStart)
	require.NoError(t, err)
	p.Wait(row + `?.querySelector(".state.running")`)
	_, err = b.VMs().Act(ctx, "shop", client.Any, v1.ActionStop)
	require.NoError(t, err)
	require.NoError(t, b.VMs().Delete(ctx, "shop", client.Any))
	p.Wait(`!` + row)

	const asked = `performance.getEntriesByType("resource").map(e => e.name).filter(url => /v1\/(volumes|cluster)/.test(url))`
	require.Equal(t, true, p.Eval(asked+`.every(url => url.includes("/v1/cluster?since="))`), p.Eval(asked+`.join()`))
	require.Empty(t, p.Errors())
}
