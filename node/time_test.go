package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node/nodetest"
)

func TestAutostartWaitsForATimeServerOnlySoLong(t *testing.T) {
	for ntp, want := range map[string]time.Duration{"[]": 0, "[192.0.2.1]": 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			m := nodetest.NewMachine(t, 64*mib)
			m.Host.SteerClock = func(time.Duration, int64) {}
			began := time.Now()
			n, err := m.NewNode(t, "node: {ntp: "+ntp+"}\nvms: [{name: web, memory: 8M, kernel: talk}]")
			require.NoError(t, err)
			n.Autostart()
			require.InDelta(t, want, time.Since(began), float64(time.Second))
			require.Equal(t, hv.StateRunning, n.VMs.First().Status().State)
			const warning = "warn the VMs start although the node's clock may be wrong: no time server has answered within 10s: 192.0.2.1"
			require.Equal(t, want > 0, strings.Contains(strings.Join(nodetest.Logged(n), "\n"), warning))
		})
	}
}
