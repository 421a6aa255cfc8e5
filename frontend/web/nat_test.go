package web_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestNATForm makes a NAT network for all nodes of a cluster, shows a lease, and removes its forwards.
func TestNATForm(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.Install(t).AddMember(servertest.Name, withPage(t))
	s.FormCluster()
	p := logIn(t, s)
	p.Click(`nav a[href="#/network"]`)
	p.Click("New network")
	p.Fill("Name", "lab")
	p.Fill("NAT subnet", "192.168.50.0/24")
	p.Fill("Port forwards", "tcp/443=demo")
	refused(p, "Port forwards: ")
	p.Fill("Port forwards", "tcp/2222=demo:22, udp/53=192.168.50.10")
	p.Picture("nat-form")
	submit(p)
	p.See("192.168.50.0/24, gateway 192.168.50.1")
	p.See("no such VM on this node")
	shared, err := s.As("ann").Settings().Shared(t.Context())
	require.NoError(t, err)
	require.NotContains(t, shared.Text, "nodes:", "the forwards follow their VMs")

	db := v1.Definition{Name: "db", Memory: 8 << 20, Kernel: "talk", NICs: []v1.DefinedNIC{{Network: "lab", Addresses: []string{"192.168.50.10"}}}}
	require.NoError(t, s.As("ann").Do(t.Context(), http.MethodPost, "/v1/vms", "", db, nil))
	p.See("reserved")
	p.Picture("nat")

	p.Click("New network")
	p.See("A VLAN on lan")
	require.NotContains(t, p.Eval(`document.querySelector("dialog").innerText`), "A VLAN on lab")
	p.Click("Cancel")
	p.Click("Edit lan")
	p.See("the other nodes do not change")
	p.Click("Cancel")

	p.Click("Edit lab")
	p.See("Way out")
	require.NotContains(t, p.Eval(`document.querySelector("dialog").innerText`), "Static routes")
	p.Fill("Port forwards", "")
	submit(p)
	p.Wait(`!document.body.innerText.includes("tcp/2222")`)
	require.Empty(t, p.Errors())
}
