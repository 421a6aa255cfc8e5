package main

import (
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/smtptest"
)

func TestAlertCommands(t *testing.T) {
	i := servertest.Install(t)
	a := i.AddMember("a")
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	smtp := new(smtptest.Model)
	go smtp.Serve(l)

	refused(t, "there is no receiver", "alert", "test")
	add := []string{"alert", "receiver", "add", "ops", "--mail", net.JoinHostPort("localhost", port), "--tls", "none", "--from", "ringo@example.org"}
	refused(t, "mail needs it", add...)
	ok(t, append(add, "--to", "ann@example.org,bob@example.org")...)
	require.Contains(t, ok(t, "alert", "receiver", "list"), "ann@example.org, bob@example.org by localhost")
	require.Equal(t, "ops: delivered\n", ok(t, "alert", "test"))
	require.Contains(t, smtp.Mails()[0], "ann is testing this receiver")
	ok(t, "alert", "receiver", "remove", "ops")

	refused(t, "or else --all", "alert", "silence")
	id := strings.Fields(ok(t, "alert", "silence", "--kind", "path-lost", "--for", "2d", "--comment", "new switch"))[1]
	require.Regexp(t, id+` +path-lost .* ann +new switch`, ok(t, "alert", "silences"))
	ok(t, "alert", "unsilence", id)
	require.NotContains(t, ok(t, "alert", "silences"), id)
	require.Contains(t, ok(t, "alert", "list"), "SEVERITY")
}
