package nodesim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/rolling"
	"ringo/api/v1"
)

// TestLostWitnessIsShown: the overview names a witness that is off, and no rolling update begins, since the
// restart of a node would cost the quorum.
func TestLostWitnessIsShown(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 2, witness: true}, func(t *testing.T, w *world) {
		expect := func(up bool) {
			time.Sleep(10 * time.Second)
			for _, m := range w.machines {
				c, err := m.api.Cluster().Get(t.Context())
				require.NoError(t, err)
				witness := c.Members[slices.IndexFunc(c.Members, func(m v1.Member) bool { return m.Witness })]
				require.Equal(t, up, witness.Problem == "", "%s says: %q", m.name, witness.Problem)
				_, err = rolling.NewPlan(&c, nil)
				require.Equal(t, up, err == nil, "the rolling update: %v", err)
			}
		}
		expect(true)
		turnOn := w.witnessOff(nil)
		expect(false)
		turnOn()
		expect(true)
	})
}
