package cases

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// The figures are of real runs. In the second, the node has not freed the records of its handovers.
func TestTheLeakCheckFindsLeakedRecords(t *testing.T) {
	check := func(changesInKiB ...int) error {
		var console []byte
		for _, change := range changesInKiB {
			console = fmt.Appendf(console, "ringo-metrics {\"event\":\"up\",\"free\":%d}\n", 800<<20+change<<10)
		}
		return checkNoLeak(console, leakSlack)
	}
	require.NoError(t, check(0, 0, 4, -8, 12, -4, 8))
	require.ErrorContains(t, check(0, 0, -24, -40, -52, -80, -100), "restart 5 has leaked")
}
