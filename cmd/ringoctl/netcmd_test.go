package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestNetShow(t *testing.T) {
	at(t, servertest.Install(t).WithBonds().Add(servertest.Name), "vic")
	require.Eventually(t, func() bool { return strings.Contains(ok(t, "net", "show", "near"), "partner") }, time.Minute, 10*time.Millisecond)
	require.Regexp(t, `(?s)bond +lacp\nlacp-rate +fast\nbond-hash +layer3\+4\nuplink eth0 +\w+\n +partner +02:00:00:00:00:02, key 1, port 1: active aggregatable.*traffic`,
		ok(t, "net", "show", "near"))
	require.NotContains(t, ok(t, "net", "show", "lan"), "bond")
	require.Equal(t, exitAbsent, first(call("net", "show", "none")))
}

func TestUnusableUplinks(t *testing.T) {
	s := servertest.Install(t).WithBonds().Add(servertest.Name)
	at(t, s, "ann")
	refused(t, "--uplink: bad value: eth0: in use by network near", "net", "create", "stor", "--uplink", "eth0")
	refused(t, "--uplink: bad value: eth7: ", "net", "set", "lan", "--uplink", "eth7")
	require.NotContains(t, ok(t, "export"), "eth7")
}
