package web_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestNetworkForm makes a static port channel, puts a network with uplinks on it, and moves a running NIC there.
func TestNetworkForm(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.Install(t).WithBonds().Add(servertest.Name, withPage(t))
	stored := func(name string) bundle.Network {
		all := s.Node.Config.Bundle().Networks
		return all[slices.IndexFunc(all, func(n bundle.Network) bool { return n.Name == name })]
	}
	require.NoError(t, s.As("ann").Volumes().Create(t.Context(), "main/data", 1<<20))
	_, err := s.As("ann").VMs().Act(t.Context(), "demo", client.Any, v1.ActionStart)
	require.NoError(t, err)
	p := logIn(t, s)
	p.Click(`nav a[href="#/network"]`)
	p.Click("Edit near")
	p.Choose("Bond mode", "Static port channel")
	p.Choose("Hash", "layer2")
	submit(p)
	p.See("static port channel, hashed by layer2")

	p.Click("Edit far")
	p.Choose("Parent network", "A VLAN on near")
	p.Fill("VLAN", "30")
	p.Fill("MTU", "1400")
	p.Fill("Addresses of the node", "10.9.0.5/24")
	p.Fill("Static routes", "10.8.0.0/16 via 10.7.0.1")
	p.Fill("Allowed sources", "10.9.0.0/28, 127.0.0.1")
	refused(p, "Static routes: ")
	p.Fill("Static routes", "10.8.0.0/16 via 10.9.0.1, 10.6.0.0/16 via 10.9.0.2")
	p.Picture("network-form")
	submit(p)
	p.See("VLAN 30 on near. MTU 1400.")
	p.See("10.8.0.0/16 via 10.9.0.1, 10.6.0.0/16 via 10.9.0.2")
	p.Picture("networks")
	far := stored("far")
	require.Equal(t, []any{"near", 0, 2}, []any{far.On, len(far.Uplinks), len(far.Own.AllowedSources)})

	p.Eval(`location.hash = "#/vms/demo/hardware"`)
	p.Click("Edit NIC 0")
	p.See("Edit NIC 0 of demo")
	p.Choose("Network", "far")
	submit(p)
	p.See("network far")
	v, err := s.As("ann").VMs().Get(t.Context(), "demo")
	require.NoError(t, err)
	require.Equal(t, []any{"running", "far", 0}, []any{v.State, v.Definition.NICs[0].Network, len(v.Pending)})
	require.Empty(t, p.Errors())
}
