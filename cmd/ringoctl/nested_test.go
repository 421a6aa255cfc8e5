package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
)

func TestNested(t *testing.T) {
	i := servertest.Install(t)
	useKeyFolder(t, i.Keys)
	clustered(t, i, "a")
	i.Customize = func(h *node.Host) { h.HV.NoNesting = true }
	require.NoError(t, clustered(t, i, "b").Node.Editor.Delete("other", "*"))
	onA := func(command string) string { return ok(t, strings.Fields("--node a "+command)...) }
	require.Regexp(t, `(?m)^nested +svm,npt`, onA("node show"))
	require.NotContains(t, ok(t, "--node", "b", "node", "show"), "nested")

	onA("vm set other machine=ringo-4 nested=true")
	onA("vm clone other copy")
	require.Regexp(t, `(?m)^nested +yes`, onA("vm show copy"))
	onA("vm create flat --from other --nested=false")
	require.NotContains(t, onA("vm show flat"), "nested")
	for _, name := range []string{"copy", "flat"} {
		onA("vm delete --yes " + name)
	}

	onA("cluster create office")
	onA("vm protect other")
	onA("vm start other")
	require.Eventually(t, func() bool { return strings.Contains(onA("vm list"), "running") }, time.Minute, 50*time.Millisecond)
	ok(t, "--node", "b", "node", "join", "a")
	require.Eventually(t, func() bool { return strings.Contains(onA("cluster show"), "not to b") }, time.Minute, 50*time.Millisecond)
}
