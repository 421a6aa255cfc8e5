package node_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node"
)

func TestReport(t *testing.T) {
	n, err := node.New(node.Host{PowerOff: func() {}, Report: func() string { return "Ringo report 1\n" }})
	require.NoError(t, err)
	n.Log.Errorf("VM payroll: it crashed\nat 0")
	for i := range 1000 {
		n.Log.Infof("line %d", i)
	}
	plain := n.Report(false)
	require.True(t, strings.HasPrefix(plain, "Ringo report 1\n"))
	require.NotContains(t, plain, "payroll")
	with := n.Report(true)
	require.Regexp(t, `(?m)^  \d{4}-\d\d-\d\d \d\d:\d\d:\d\d error VM payroll: it crashed\n      at 0$`, with)
	require.Contains(t, with, "line 5\n", "the start comes first")
	require.Contains(t, with, "line 999\n", "and what has just happened last")
	require.Regexp(t, `line 198\n  601 entries are left out\n.* line 800\n`, with)
}

func TestReportOfNoMachine(t *testing.T) {
	n, err := node.New(node.Host{PowerOff: func() {}})
	require.NoError(t, err)
	require.Contains(t, n.Report(false), "log")
}
