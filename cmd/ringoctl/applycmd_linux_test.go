package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/ctl/command/settingscmd"
	"ringo/frontend/server/servertest"
)

func TestApplySaysWhatItDoes(t *testing.T) {
	at(t, servertest.New(t), "ann")
	before := ok(t, "export")
	require.Equal(t, "no changes\n", ok(t, "apply", "-f", write(t, "# a comment\n"+before)))
	before = ok(t, "export")
	file := write(t, strings.NewReplacer("name: other,", "name: next,", "memory: 8M\n", "memory: 16M\n").Replace(before))
	const changes = "change  vms demo: memory\nadd     vms next\ndelete  vms other\n"
	require.Equal(t, changes, ok(t, "apply", "--dry-run", "-f", file))
	require.Equal(t, exitFailed, first(call("apply", "--dry-run", "-f", write(t, "vms: [{name: x}]"))))
	ok(t, "vm", "start", "other")
	require.Equal(t, exitConflict, first(call("apply", "--dry-run", "-f", file)))
	ok(t, "vm", "stop", "other")

	code, shown := onTerminal(t, "\n", "apply", "-f", file)
	require.Equal(t, exitFailed, code)
	require.Regexp(t, `(?s)deleted: other\..*\[y/N\].*nothing was changed`, shown)
	require.Equal(t, before, ok(t, "export"))
	code, _ = onTerminal(t, "y\n", "apply", "-f", file)
	require.Equal(t, exitOK, code)
	code, shown = onTerminal(t, "n\n", "apply", "--yes", "-f", write(t, before))
	require.Equal(t, exitOK, code)
	require.Contains(t, shown, "delete  vms next")
	require.Equal(t, changes, ok(t, "apply", "-f", file), "a script is not asked")
}

func TestTextChanges(t *testing.T) {
	require.Equal(t, []v1.SettingsChange{
		{Action: "change", Key: "node", Keys: []string{"loglevel"}}, {Action: "delete", Key: "vms", Name: "web"}, {Action: "delete", Key: "pools", Name: "main"},
	}, settingscmd.TextChanges("node: {name: a}\nvms: [{name: web}]\npools: [{name: main}]\nsan: []", "node: {loglevel: warn, name: 'a'}\nvms:"))
}
