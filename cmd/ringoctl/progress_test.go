package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/ctl/cli"
)

func TestTimeLeft(t *testing.T) {
	for want, done := range map[string]uint64{", 1m30s left": 100, ", 1s left": 990, "": 0} {
		require.Equal(t, want, cli.TimeLeft(done, 1000, 10))
	}
	require.Empty(t, cli.TimeLeft(996, 1000, 10), "less than a second")
	require.Empty(t, cli.TimeLeft(1000, 1000, 10))
}
