package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/internal/release"
)

func TestFinalizeCommand(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	require.NoError(t, s.Node.Config.Store().SetLevel(release.Level03))
	require.Contains(t, ok(t, "cluster", "finalize", "--dry-run"), "no node can go back to release 0.3")
	require.Contains(t, ok(t, "node", "show"), "can go back to release 0.3")
	require.Contains(t, ok(t, "cluster", "finalize"), release.Number+", raised from 0.3")
	require.NotContains(t, ok(t, "node", "show"), "can go back")
	require.Contains(t, ok(t, "cluster", "finalize"), "final already")
}
