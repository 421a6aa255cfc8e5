package web_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestCaptureDialog(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := logIn(t, servertest.Install(t).WithBonds().Add(servertest.Name, withPage(t)))
	p.Eval(`location.hash = "#/network"`)
	p.Click("Capture on near")
	p.Fill("Filter", "port http")
	refused(p, "expected a number")

	p.Fill("Filter", "tcp port 9")
	p.Fill("Seconds", "1")
	captured, err := os.ReadFile(p.Download(func() { submit(p) }))
	require.NoError(t, err)
	require.Len(t, captured, 24, "the header of a pcap file")
}
