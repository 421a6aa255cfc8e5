package main

import (
	"context"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

// clustered adds a node that can be in a cluster, and names it for ringoctl.
func clustered(t *testing.T, i *servertest.Installation, name string) *servertest.Site {
	s := i.AddMember(name)
	ok(t, "context", "set", name, s.Address)
	return s
}

func TestClusterCommands(t *testing.T) {
	i := servertest.Install(t)
	useKeyFolder(t, i.Keys)
	clustered(t, i, "a")
	b := clustered(t, i, "b")
	refusedWith(t, exitAbsent, "ringoctl cluster create", "cluster", "show")
	require.Contains(t, ok(t, "--node", "a", "cluster", "create", "office"), "office: created")
	require.Contains(t, ok(t, "node", "join", "a"), "b: has joined the cluster office\nWith two nodes only one of them votes")
	require.NoError(t, b.Node.Editor.Delete("other", "*"))
	require.Contains(t, ok(t, "--node", "b", "vm", "list", "-o", "json"), `"node": "a"`)
	require.Contains(t, ok(t, "--node", "b", "vm", "show", "other"), "other")
	require.Contains(t, ok(t, "--node", "a", "vm", "protect", "other"), "belongs to the cluster")
	for _, args := range [][]string{{"migrate", "other", "--to", "b"}, {"memory", "other", "8M"}} {
		refused(t, "HA VM other is off", append([]string{"--node", "b", "vm"}, args...)...)
	}
	t.Setenv("EDITOR", "sed -i s/8M/10M/")
	require.Eventually(t, func() bool { return strings.Contains(ok(t, "--node", "b", "cluster", "show"), "other  stopped") }, time.Minute, 50*time.Millisecond)
	require.Equal(t, "other: changed\n", ok(t, "--node", "b", "vm", "edit", "other"))
	require.Equal(t, "other: nothing was changed\n", ok(t, "--node", "b", "vm", "edit", "other"))
	t.Setenv("EDITOR", "sed -i s/10M/3M/")
	refused(t, "your text is in", "--node", "b", "vm", "edit", "other")
	require.Equal(t, exitAbsent, first(call("--node", "b", "vm", "edit", "none")))
	require.Equal(t, "other: started\n", ok(t, "vm", "start", "other"))
	require.Eventually(t, func() bool {
		out := ok(t, "cluster", "show")
		return strings.Contains(out, "Only a votes") && strings.Contains(out, "other  running")
	}, time.Minute, 100*time.Millisecond)
	require.Regexp(t, `(?m)^NODE +STATE +CPUS +CPU +FREE +OF +REMARK\na +up +2 .* leads$`, ok(t, "cluster", "show"))
	require.Eventually(t, func() bool {
		return regexp.MustCompile(`(?s)\nVM .*\nOnly a votes.*\n\nLINK +TO +ADDRESS .*\na +b +127.0.0.1:\d+ +- +up +\d+\.\d ms +\d+\.\d ms +\d+% .*\nb +a `).MatchString(ok(t, "cluster", "show"))
	}, time.Minute, 100*time.Millisecond)
	require.Contains(t, ok(t, "--on", "a", "node", "show"), "name")
	require.Regexp(t, `^name +a\n`, ok(t, "--on", "a", "node", "show"))
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	at := free.Addr().String()
	require.NoError(t, free.Close())
	data := t.TempDir()
	require.Equal(t, exitUsage, first(call("witness", "--data", data)))
	require.Equal(t, exitUsage, first(call("witness", "--data", data, "--address", at, "--site", "no name")))
	ctx, end := context.WithCancel(t.Context())
	done := make(chan int, 1)
	go func() {
		done <- run(ctx, []string{"witness", "--data", data, "--address", at, "--site", "attic"}, io.Discard, os.Stderr)
	}()
	require.Eventually(t, func() bool { return strings.Contains(ok(t, "cluster", "show"), "votes, witness") }, time.Minute, 100*time.Millisecond)
	require.Eventually(t, func() bool { return !strings.Contains(ok(t, "cluster", "show"), "Only a votes") }, time.Minute, 100*time.Millisecond)
	require.Eventually(t, func() bool { return strings.Contains(ok(t, "cluster", "show"), "attic") }, time.Minute, 100*time.Millisecond)
	end()
	require.Equal(t, exitOK, <-done)
	require.Contains(t, ok(t, "__complete", "cluster", "remove", ""), "a\nb\nwitness\n")
	code, _, errOut := call("node", "leave")
	if code == exitOK {
		return // the VM is on the other one
	}
	require.Contains(t, errOut, "has VMs; migrate or stop them")
	require.Equal(t, "other: turned off\n", ok(t, "vm", "stop", "other"))
	ok(t, "node", "leave")
}
