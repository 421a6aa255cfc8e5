package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestFirewallView makes a group with rules and an address set, gives it to a NIC, and tests a connection.
func TestFirewallView(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	goTo(p, "Firewall")
	p.Click("New address set")
	p.Fill("Name", "admins")
	p.Fill("dialog textarea", "10.0.0.0/28\n2001:db8::/64")
	submit(p)
	p.Click("New group")
	p.Fill("Name", "web")
	p.Fill("Tags", "web")
	submit(p)
	p.See("Firewall group web")

	p.Click("Add an inbound rule")
	p.Fill("Services", "shh")
	refused(p, "Services: ")
	p.Fill("Services", "tcp/22, ping")
	p.Fill("From", "admins, tag:ops")
	p.Fill("Comment", "<b>SSH</b>")
	submit(p)
	p.See("<b>SSH</b>")
	p.See("ops matches nothing")
	p.Click("Add an inbound rule")
	p.Choose("Action", "Deny")
	p.Fill("Services", "any")
	p.Fill("From", "10.0.0.9")
	p.Picture("firewall-rule")
	submit(p)
	p.Click("Move inbound rule 2 up")
	p.Wait(`document.querySelector("main tbody tr").textContent.includes("Deny")`)
	p.Picture("firewall-group")
	x, err := s.As("ann").Firewall().Get(t.Context())
	require.NoError(t, err)
	require.Equal(t, []v1.FirewallRule{
		{Deny: []string{"any"}, From: []string{"10.0.0.9"}}, {Allow: []string{"tcp/22", "ping"}, From: []string{"admins", "tag:ops"}, Comment: "<b>SSH</b>"},
	}, x.Groups[0].In)

	p.Eval(`location.hash = "#/vms/demo/hardware"`)
	p.Click("Edit NIC 0")
	p.Click("Firewall groups: web")
	p.Picture("firewall-nic")
	submit(p)
	p.See("firewall web")

	goTo(p, "Firewall")
	p.See("2 rules")
	p.Picture("firewall")
	p.Click("Test a connection")
	p.Fill("Service", "tcp/22")
	for peer, verdict := range map[string]string{"10.0.0.9": "Dropped: it meets inbound rule 1", "10.0.0.1": "Allowed: it meets inbound rule 2"} {
		p.Fill("From", peer)
		p.Click("dialog .main")
		p.See(verdict)
	}
	p.Picture("firewall-test")
	require.Empty(t, p.Errors())
}
