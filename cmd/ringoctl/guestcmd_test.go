package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node/guestagent/agenttest"
)

func TestGuestCommands(t *testing.T) {
	s, a := at(t, servertest.New(t), "ann"), &agenttest.Agent{}
	a.Guest = agenttest.Guest{
		Files: map[string][]byte{}, Passwords: map[string]string{"bob": ""},
		Programs: map[string]func([]string, []byte) agenttest.Exit{
			"echo": func(args []string, in []byte) agenttest.Exit {
				return agenttest.Exit{Stdout: append([]byte(strings.Join(args, ",")), in...)}
			},
			"false": func([]string, []byte) agenttest.Exit { return agenttest.Exit{Code: 42} },
			"sleep": func([]string, []byte) agenttest.Exit { return agenttest.Exit{After: time.Hour} },
		},
	}
	_, err := s.As("ann").VMs().Create(t.Context(), v1.Definition{Name: "db", Machine: "ringo-3", Memory: 8 << 20, Kernel: "talk", Agent: true})
	require.NoError(t, err)
	ok(t, "vm", "start", "db")
	s.RunAgent("db", a)

	require.Contains(t, ok(t, "vm", "trim", "db"), "/: trimmed 10G\n")
	ok(t, "vm", "password", "db", "bob", "--password-file", write(t, "pässword\r\n"))
	a.Do(func(g *agenttest.Guest) { require.Equal(t, "pässword", g.Passwords["bob"]) })

	file := write(t, "\x00\xff")
	require.Equal(t, "-n,a b\x00\xff", ok(t, "vm", "exec", "db", "--stdin", file, "--", "echo", "-n", "a b"))
	require.Equal(t, 42, first(call("vm", "exec", "db", "--", "false")))
	require.Contains(t, ok(t, "vm", "exec", "db", "-o", "json", "--", "false"), `"exit-code": 42`)
	refused(t, "keeps running", "vm", "exec", "db", "--timeout", "1ms", "--", "sleep")

	dir, name := t.TempDir(), filepath.Base(file)
	ok(t, "vm", "copy", file, "db:/tmp/")
	ok(t, "vm", "copy", "db:/tmp/"+name, dir)
	refused(t, "No such file", "vm", "copy", "db:/absent", filepath.Join(dir, name))
	require.Equal(t, "\x00\xff", string(read(t, filepath.Join(dir, name))))
	refused(t, "exactly one side", "vm", "copy", file, dir)
}
