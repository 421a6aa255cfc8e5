package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/internal/release"
)

func TestFinalizeCommand(t *testing.T) {
	s := servertest.New(t)
	at(t, s, "ann")
	out := func(args ...string) string {
		code, text, errOut := call(args...)
		require.Equal(t, exitOK, code, errOut)
		return text
	}
	require.NoError(t, s.Node.Config.Store().SetLevel(release.Level03))
	require.Contains(t, out("cluster", "finalize", "--dry-run"), "no node can go back to release 0.3")
	require.Contains(t, out("node", "show"), "can go back to release 0.3")
	require.Contains(t, out("cluster", "finalize"), "0.4, raised from 0.3")
	require.NotContains(t, out("node", "show"), "can go back")
	require.Contains(t, out("cluster", "finalize"), "final already")
}
