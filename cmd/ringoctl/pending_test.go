package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestPendingChangesAreShown(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "vm", "start", "other")
	t.Setenv("EDITOR", "sed -i s/8M/10M/")
	const change = "memory: 8M -> 10M (at the next start)\n"
	require.Equal(t, "other: changed\n  pending: "+change, ok(t, "vm", "edit", "other"))
	require.Contains(t, ok(t, "vm", "show", "other"), change)
	require.Regexp(t, `other .*1 change pending`, ok(t, "vm", "list"))
}
