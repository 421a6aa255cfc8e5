package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestReportCommand(t *testing.T) {
	s := servertest.New(t)
	at(t, s, "vic")
	s.Node.Log.Errorf("VM payroll has crashed")
	out := ok(t, "node", "report")
	require.Contains(t, out, "\nlog\n")
	require.NotContains(t, out, "payroll")
	require.Contains(t, ok(t, "node", "report", "--log"), "payroll")

	file := filepath.Join(t.TempDir(), "report.txt")
	require.Empty(t, ok(t, "node", "report", "-o", file))
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, out, string(text))
	code, _, errOut := call("node", "report", "-o", file)
	require.Equal(t, exitFailed, code)
	require.Contains(t, errOut, "exists")
}
