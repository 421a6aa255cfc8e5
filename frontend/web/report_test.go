package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/browser"
)

func TestReportLink(t *testing.T) {
	t.Parallel()
	_, address, password := site(t)
	p := browser.Open(t, address+"/#/vms")
	p.Fill("User", "ann")
	p.Fill("Password", password)
	p.Key("Enter")
	goTo(p, "Node")
	p.Wait(`[...document.querySelectorAll("main a")].some(a => a.textContent === "Report about this machine" && a.pathname === "/v1/node/report")`)
	require.Empty(t, p.Errors())
}
