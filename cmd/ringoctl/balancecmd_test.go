package main

import (
	"bytes"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/ctl/command/clustercmd"
)

func TestBalanceOutput(t *testing.T) {
	var out bytes.Buffer
	cmd := &cobra.Command{}
	cmd.SetOut(&out)
	b := v1.Balance{
		Moves: []v1.BalanceMove{{VM: "web", From: "a", To: "b"}},
		Nodes: []v1.BalanceNode{
			{Name: "a", Memory: 200, CPUs: 2, MemoryBefore: 150, MemoryAfter: 100, CPUBefore: 100, CPUAfter: 50},
			{Name: "b", Memory: 100, CPUs: 1, MemoryAfter: 50, CPUAfter: 50},
		},
	}
	require.NoError(t, clustercmd.WriteBalance(cmd, &b))
	require.Equal(t, `VM   FROM  TO
web  a     b

NODE  MEMORY  AFTER  CPU  AFTER
a     75%     50%    50%  25%
b     0%      50%    0%   50%
`, out.String())
	out.Reset()
	require.NoError(t, clustercmd.WriteBalance(cmd, &v1.Balance{Why: "there is one\x1b node"}))
	require.Equal(t, "No migration helps: there is one? node\n\nNODE  MEMORY  AFTER  CPU  AFTER\n", out.String())
}
