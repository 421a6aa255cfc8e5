package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestClusterSetsServersAndSuspendsHA(t *testing.T) {
	tier.Long(t)
	i := servertest.Install(t)
	a, b := i.AddMember("a"), i.AddMember("b") // they have no addresses by which to reach these servers
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	ok(t, "cluster", "create", "office")
	refused(t, "--syslog: ", "cluster", "set", "--syslog", "ftp://log")
	ok(t, "cluster", "set", "--ntp", "192.0.2.1", "--syslog", "192.0.2.3")
	refused(t, "the cluster defines ntp", "node", "set", "--ntp", "192.0.2.2")
	ok(t, "node", "join", a.Address, "--node=b="+b.Address)
	require.Eventually(t, func() bool { return len(b.Node.Config.Node().NTP) == 1 }, time.Minute, 20*time.Millisecond)
	require.Contains(t, ok(t, "cluster", "set", "--ntp", ""), "node: ntp")
	require.Eventually(t, func() bool { return len(b.Node.Config.Node().NTP) == 0 }, time.Minute, 20*time.Millisecond)
	require.Equal(t, "192.0.2.3:514", b.Node.Config.Node().Syslog.Address)
	ok(t, "node", "set", "--ntp", "192.0.2.2")

	refused(t, "--for 30m", "cluster", "set", "--ha", "off")
	refused(t, "--for: ", "cluster", "set", "--ha", "off", "--for", "25h")
	refused(t, "expected 1m to 24h", "cluster", "set", "--ha", "off", "--for", "30")
	ok(t, "cluster", "set", "--ha", "off", "--for", "30m")
	require.Contains(t, ok(t, "cluster", "show"), "HA is suspended until")
	require.Contains(t, ok(t, "cluster", "set", "--ha", "on"), "HA is on")
	require.Contains(t, ok(t, "node", "poweron", "b"), "b is up already")
}

func TestNodeLogWithoutState(t *testing.T) {
	s := servertest.New(t)
	useKeyFolder(t, s.Keys)
	t.Setenv("RINGO_NODE", s.Name+"="+s.Address)
	for i := range 100 { // more than a page
		s.Node.Log.Warnf("line %d.%s", i, strings.Repeat("x", 4000))
	}
	lines := strings.Split(ok(t, "node", "log", "--since", "1 hour ago", "--level", "warn"), "warn  line ")[1:]
	require.Len(t, lines, 100)
	for i, line := range lines {
		require.True(t, strings.HasPrefix(line, fmt.Sprint(i, ".")))
	}
	require.NotContains(t, ok(t, "node", "log", "--until", "yesterday"), "line")
	require.Contains(t, ok(t, "node", "log", "--list-boots"), "running")
	refused(t, "no usable node.state", "node", "log", "--boot", "-1")
	refused(t, "boot: ", "node", "log", "--boot", "1")
	refused(t, "--since: ", "node", "log", "--since", "soon")
	refused(t, "--level: ", "node", "log", "--level", "warning")
	require.Contains(t, succeeds(t, "node", "log", "--since", "2200-01-01"), "--since is in the future")
}
