package web_test

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// TestGroupsSessionsAndBanner gives a viewer a custom role while that user's page is open, and then ends the session.
func TestGroupsSessionsAndBanner(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.Install(t).AddMember("node1", withPage(t))
	p := logIn(t, s)
	p.Click("Users")
	p.Click("Edit the login banner")
	p.Fill("Text", "<b>Keep out</b>\nAll is logged.")
	submit(p)

	vic := browser.Open(t, "https://"+s.Address+"/#/vms")
	vic.See("<b>Keep out</b>")
	vic.RequireNoBarriers()
	vic.Fill("User", "vic")
	vic.Fill("Password", s.Passwords["vic"])
	vic.Key("Enter")
	vic.See("Log out")
	const hasAudit = `!!document.querySelector('a[href$="/audit"]')`
	require.Equal(t, false, vic.Eval(hasAudit))

	p.Click("New role")
	p.Fill("Name", "auditor")
	refused(p, "Rights: ")
	p.Click("Rights: Read the audit log")
	submit(p)
	p.See("auditor")
	p.Click("New group")
	p.Fill("Name", "auditors")
	p.Choose("Role", "auditor")
	p.Click("Members: vic")
	submit(p)
	vic.Wait(hasAudit)
	p.Picture("groups")

	all, err := s.As("vic").Access().Sessions(t.Context())
	require.NoError(t, err)
	p.Reload()
	p.Click("End the session " + all.Sessions[0].ID + " of vic")
	submit(p)
	vic.See("Your session has ended")
}

func TestRequestRenameAndLimit(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.Install(t).AddMember("node1", withPage(t))
	s.FormCluster()
	p := logInAt(t, s, "#/node")
	p.Click("Request a certificate")
	p.Fill("Names and addresses", "node1.example.org")
	submit(p)
	request, err := os.ReadFile(p.Download(func() { p.Click("Download the request") }))
	require.NoError(t, err)
	pending, err := s.As("ann").Access().CertificateRequest(t.Context())
	require.NoError(t, err)
	require.Equal(t, pending.PEM, string(request))
	p.Click("Discard the request")
	submit(p)

	goTo(p, "Cluster")
	p.Click("More")
	p.Click("Bandwidth of migrations")
	p.Fill("Limit per second", "50")
	submit(p)
	require.Equal(t, uint64(50<<20), s.Node.Config.Node().MigrationRate)

	p.Click(`nav a[href="#/network"]`)
	p.Click("Rename lan")
	p.Fill("New name", "office")
	submit(p)
	p.See("office")
	networks, err := s.As("ann").Node().Networks(t.Context())
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(networks, func(n v1.Network) bool { return n.Name == "office" }))
}
