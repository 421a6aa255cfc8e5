package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node/nodetest"
	"ringo/testkit/tier"
)

func TestPingAndCheck(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.Install(t).WithBonds().Add(servertest.Name, withPage(t))
	require.NoError(t, nodetest.Replace(t, s.Node, "name: near,", "name: near, addresses: 10.9.0.1/24, gateway: 10.9.0.9,", "name: far,", "name: far, addresses: 10.9.0.2/24,"))
	p := logIn(t, s)
	p.Click("Cluster")
	p.Click("Check this node")
	p.See("10.9.0.9 does not answer ARP")
	p.See("Fix: check that it is up")
	p.Click("Close")

	p.Click("Network")
	p.Click("Ping on near")
	p.Fill("Host", "10.9.0.2")
	p.Fill("Packet size", "1500")
	p.Click("Send")
	p.See("packets of 1500 bytes")
	p.Fill("TCP port", "80")
	p.Key("Enter")
	p.See("leave out the size or the port")
	p.Fill("Packet size", "")
	p.Click("Send")
	p.See("refuses the connection")
	require.Empty(t, p.Errors())
}
