package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestReportCommand(t *testing.T) {
	s := at(t, servertest.New(t), "vic")
	s.Node.Log.Errorf("VM payroll has crashed")
	out := ok(t, "node", "report")
	require.Contains(t, out, "\nlog\n")
	require.NotContains(t, out, "payroll")
	require.Contains(t, ok(t, "node", "report", "--log"), "payroll")

	file := filepath.Join(t.TempDir(), "report.txt")
	require.Empty(t, ok(t, "node", "report", "-o", file))
	require.Equal(t, out, string(read(t, file)))
	refusedWith(t, exitFailed, "exists", "node", "report", "-o", file)
}
