package web_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// ownServer is the address of a server of the test, for settings that a node connects to.
func ownServer(t *testing.T) string {
	s := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(s.Close)
	return strings.Replace(s.Listener.Addr().String(), "127.0.0.1", "localhost", 1) // settings refuse a loopback address
}

// TestFormsReachOtherNodes sets the servers of all nodes, and makes a VM on a node that the page does not show.
func TestFormsReachOtherNodes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	nut, all := ownServer(t), office(t)
	p := logIn(t, all[0])
	p.See("4 of 4 running")
	const top = `document.querySelector(".vms tbody tr").getBoundingClientRect().top`
	before := p.Eval(top)
	p.Click("Select web")
	p.See("1 selected")
	require.Equal(t, before, p.Eval(top))

	goTo(p, "Node")
	p.Click("Edit for all nodes")
	p.Fill("NTP servers", "192.0.2.1, 192.0.2.2")
	p.Fill("Syslog server", "ftp://log")
	p.Fill("NUT server of the UPS", nut)
	p.Fill("UPS name", "rack")
	refused(p, "Syslog server: ")
	p.Fill("Syslog server", "192.0.2.3")
	submit(p)
	p.See("rack@" + nut)
	for _, s := range all {
		require.Eventually(t, func() bool { return s.Node.Config.Node().UPS != nil }, time.Minute, 20*time.Millisecond)
		n := s.Node.Config.Node()
		require.Equal(t, []any{[]string{"192.0.2.1", "192.0.2.2"}, "192.0.2.3:514", "rack"}, []any{n.NTP, n.Syslog.Address, n.UPS.Name})
	}

	p.Click("New VM")
	p.Choose("Install from", "Definition in YAML")
	p.Eval(`{const s = document.querySelector("dialog select"); s.value = "node2"; s.dispatchEvent(new Event("change"))}`)
	p.Fill("YAML", "{name: fresh, memory: 8M, kernel: talk}")
	submit(p)
	p.See("on node2")
	_, err := all[1].Node.VMs.Find("fresh")
	require.NoError(t, err)
}

// TestMailPassword is typed in the receiver's dialog, and a refused receiver leaves no secret.
func TestMailPassword(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.Install(t).AddMember("node1", withPage(t))
	p := logIn(t, s)
	p.Click("Alerts")
	p.Click("New receiver")
	for _, field := range [][2]string{{"Name", "ops"}, {"SMTP server", ownServer(t)}, {"From", "nobody"}, {"To", "ops@example.org"}, {"Login", "ringo"}, {"Password", "twelve letters"}} {
		p.Fill(field[0], field[1])
	}
	refused(p, "From: ")
	p.Fill("From", "ringo@example.org")
	submit(p)
	secrets, err := s.As("ann").Secrets().List(t.Context())
	require.NoError(t, err)
	require.Len(t, secrets, 1)
	r, err := s.As("ann").Alerts().Receiver(t.Context(), "ops")
	require.NoError(t, err)
	require.Equal(t, secrets[0].Name, r.Secret)
}
