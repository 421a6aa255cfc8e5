package nodesim

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

// The power fails at the moment at which the rename is answered, and the VM's node does not return.
func TestASnapshotKeepsItsNewNameThroughAPowerCut(t *testing.T) {
	withLocalVM(t, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a, b, third := c.machines[0], c.machines[1], c.machines[2]
		c.takeSnapshot(v, "before")
		c.must(a, http.MethodPatch, v.path()+"/snapshots/before", v1.SnapshotChange{Name: "monday"})
		for _, m := range c.machines {
			m.cutPower()
		}
		b.start()
		third.start()
		time.Sleep(time.Minute)
		c.recoverOn(b, v)
		all, err := b.api.Snapshots().List(t.Context(), v.name)
		require.NoError(t, err)
		require.Len(t, all, 1)
		require.Equal(t, "monday", all[0].Name)
		c.must(b, http.MethodPost, v.path()+"/snapshots/monday/revert", nil)
	})
}
