package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/frontend/server/servertest"
	"ringo/internal/passthrough"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/testkit/tier"
)

func TestPCIDialogs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		m := &nodetest.Machine{}
		m.AddPCI(
			passthrough.Device{Address: "0000:01:00.0", Class: 0x010802, Reset: passthrough.ResetFLR, Driver: "nvme", Refusal: "Ringo's driver nvme uses it"},
			passthrough.Device{Address: "0000:02:00.0", Class: 0x030000, Group: 1, Reset: passthrough.ResetBus},
			passthrough.Device{Address: "0000:03:00.0", Class: 0x010802, Group: 2, MaxVFs: 4},
		)
		h.PCI, h.SRIOV, h.Unbind = m.Host.PCI, m.Host.SRIOV, m.Host.Unbind
	}
	s := i.Add("office", withPage(t))
	assigned := func() []bundle.AssignedPCI {
		v, err := s.Node.VMs.Find("other")
		require.NoError(t, err)
		return v.Latest().PCI
	}
	p := logIn(t, s)
	p.Click("other")
	p.Click("Hardware")
	p.Click("Add a PCI device")
	p.Choose("Device", "0000:02:00.0, display, 0000:0000")
	p.Fill("Name of the device", "gpu")
	submit(p)
	p.Click("Edit PCI device 0")
	p.Choose("Between owners", "No reset: it keeps its last owner's data")
	submit(p)
	p.See("gpu, without a reset")
	require.Equal(t, []bundle.AssignedPCI{{Device: "gpu", NoReset: true}}, assigned())
	confirm(p, "Remove PCI device 0")
	gone(p, "gpu")
	require.Empty(t, assigned())

	goTo(p, "Node")
	p.See("no: Ringo's driver nvme uses it")
	p.Click("Reserve 0000:01:00.0")
	p.Fill("Name", "ssd")
	submit(p)
	gone(p, "driver nvme")
	confirm(p, "Release gpu")
	gone(p, "gpu")
	p.See("0 of 4 VFs")
	p.Click("Reserve 0000:03:00.0")
	p.Fill("Name", "drive")
	p.Fill("Virtual functions", "2")
	submit(p)
	p.See("it has 2 virtual functions from the node's next start on")
	require.Equal(t, bundle.UseNode, s.Node.Config.Node().PCINamed("drive").Use)
	requireDone(t, s, "set-pci", "unset-pci")
	require.Empty(t, p.Errors())
}
