package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/ctl/command/clustercmd"
)

func TestWriteLinks(t *testing.T) {
	now := time.Now()
	links := func(n int) (all []v1.Link) {
		for i := range n {
			all = append(all, v1.Link{Node: "a", Peer: fmt.Sprint("b", i), Address: "10.0.0.1", Network: "wire", State: v1.LinkUp, RoundTrip: 0.42, Since: now.Add(-time.Hour)})
		}
		return all
	}
	for _, n := range []int{0, 2, 4032} {
		all := links(n)
		if n > 0 {
			all[1] = v1.Link{Node: "a", Peer: "\x1b[2J", Address: "10.0.0.2", State: v1.LinkLost, Loss: 100, Since: now.Add(-70 * time.Second)}
		}
		var b strings.Builder
		require.NoError(t, clustercmd.WriteLinks(&b, all, now))
		switch n {
		case 0:
			require.Empty(t, b.String())
		case 2:
			require.Regexp(t, `(?m)^a +b0 +10.0.0.1 +wire +up +0.4 ms +0.0 ms +0% +1h`, b.String())
		case 4032:
			require.NotContains(t, b.String(), "b0")
			require.Contains(t, b.String(), "4031 links are up and lose nothing")
		}
		if n > 0 {
			require.Regexp(t, `(?m)^a +\?\[2J +10.0.0.2 +- +lost +- +- +- +1m`, b.String())
		}
	}
}
