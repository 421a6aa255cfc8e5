package alert

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
)

// The node of release 0.3 that wrote the tables had two alerts open, and had not reached its receiver.
func TestLedgerOfRelease51955e2cGoesOn(t *testing.T) {
	tables, err := os.ReadFile("../replicated/testdata/tables-51955e2c.json")
	require.NoError(t, err)
	inBed(t, []string{"a"}, func(b *bed) {
		b.stop("a")
		time.Sleep(5 * time.Minute) // the file was written by then
		b.nodes["a"].saved = tables
		b.report("a", health.Warningf(health.Replica, "replica db", "it is too old").OfCluster())
		b.start("a")
		b.expect(10*time.Minute, "raised replica replica db", "raised receiver receiver ops", "cleared receiver receiver ops")
		require.Len(b, b.nodes["a"].engine.List().Open, 1)
	})
}
