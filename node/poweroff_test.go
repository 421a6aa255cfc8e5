package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/nodetest"
)

// A guest may begin to run after the node has asked all to shut down: by a reset, or at the end of a
// live migration to the node.
func TestPowerOffAsksAGuestThatRunsLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, "vms: [{name: deaf, memory: 8M, kernel: deaf}]")
		n.Autostart()
		synctest.Wait()
		reset := make(chan error, 1)
		time.AfterFunc(5*time.Second, func() { reset <- n.VMs.List()[0].Reset() })
		require.ErrorIs(t, n.PowerOff(t.Context()), node.ErrStillOn)
		require.NoError(t, <-reset)
		require.Equal(t, 2, strings.Count(strings.Join(nodetest.Logged(n), "\n"), "deaf: is asked to shut down"))
	})
}
