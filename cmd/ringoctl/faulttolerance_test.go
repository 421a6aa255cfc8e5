package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestFaultTolerance(t *testing.T) {
	tier.Long(t)
	i := servertest.Install(t)
	useKeyFolder(t, i.Keys)
	clustered(t, i, "a")
	require.NoError(t, clustered(t, i, "b").Node.Editor.Delete("other", "*"))
	onA := func(command string) string { return ok(t, strings.Fields("--node a "+command)...) }
	onA("cluster create office")
	ok(t, "--node", "b", "node", "join", "a")
	onA("vm start other")

	require.Contains(t, onA("vm protect other --fault-tolerant"), "other: is fault-tolerant, with its secondary on b")
	require.Regexp(t, `(?m)^fault-tolerant +\w+`, onA("vm show other"))
	require.Contains(t, onA("cluster show"), "fault-tolerant: ")
	refused(t, "up to 8 vcpus", "vm", "set", "other", "vcpus=9")
	refused(t, "moon", "vm", "protect", "other", "--secondary-site", "moon")
	onA("vm protect other --fault-tolerant=false")
	require.NotContains(t, onA("vm show other"), "fault-tolerant")
	onA("vm stop other")
	require.Contains(t, onA("vm protect other --fault-tolerant --priority 3"), "gets a secondary when it starts")
	onA("net create inside --nat 10.77.0.0/24")
	refused(t, "is on the NAT network inside", "--node", "a", "vm", "set", "other", "--add-nic", "inside")
}
