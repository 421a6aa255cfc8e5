package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestErrorPolicyAndWaitingVM(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	c := s.As("ann")
	require.NoError(t, c.Volumes().Create(t.Context(), "main/data", 1<<20))
	p := logIn(t, s)
	p.Eval(`location.hash = "#/vms/demo/hardware"`)
	for _, choice := range [][2]string{{"Report it to the guest", "report"}, {"Wait for space; report other errors", ""}} {
		p.Click(`[aria-label="Edit disk 0"]`)
		p.Choose("On an I/O error", choice[0])
		submit(p)
		v, err := c.VMs().Get(t.Context(), "demo")
		require.NoError(t, err)
		require.Equal(t, choice[1], v.Latest().Disks[0].OnError)
	}

	// What the node says of a VM in a full pool. Its stream would replace that.
	p.Eval(`import("./app/state.js").then(s => {
		s.disconnect()
		s.state.connected = true
		Object.assign(s.state.vms.get("demo"), {state: "running", status: {state: "waiting", reason: "for its disk volume main/data: no space"}})
		location.hash = "#/vms/demo"
	})`)
	p.Wait(`document.querySelector("main .state.waiting")?.textContent === "waiting"`)
	p.See("for its disk volume main/data: no space")
}
