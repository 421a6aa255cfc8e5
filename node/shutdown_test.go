package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node"
	"ringo/node/nodetest"
)

func TestGuestsShutDownInReverseOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, `
vms:
  - {name: dns, memory: 8M, kernel: talk, start-order: 1}
  - {name: db, memory: 8M, kernel: deaf, start-order: 2, shutdown-timeout: 10m}
  - {name: cache, memory: 8M, kernel: deaf, start-order: 2}
  - {name: web, memory: 8M, kernel: deaf, shutdown-timeout: 20s}
`)
		n.Autostart()
		ended := make(chan error)
		go func() { ended <- n.PowerOff(t.Context()) }()
		const on, off = hv.StateRunning, hv.StateStopped
		begin := time.Now()
		for _, step := range []struct {
			at   time.Duration
			want []hv.State
		}{
			{19 * time.Second, []hv.State{on, on, on, on}},
			{21 * time.Second, []hv.State{on, on, on, off}},
			{79 * time.Second, []hv.State{on, on, on, off}},
			{81 * time.Second, []hv.State{on, on, off, off}},
			{9 * time.Minute, []hv.State{on, on, off, off}},
		} {
			time.Sleep(step.at - time.Since(begin))
			require.Equal(t, step.want, states(n), "after %v", step.at)
		}
		n.VMs.List()[1].Terminal().Type([]byte("L")) // it listens only now
		require.ErrorIs(t, <-ended, node.ErrStillOn)
		for i, want := range []hv.Cause{hv.CausePowerOff, hv.CausePowerOff, hv.CauseStop, hv.CauseStop} {
			require.Equal(t, want, n.VMs.List()[i].Status().Reason.Cause)
		}
	})
}
