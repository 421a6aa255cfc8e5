package nodesim

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

// A machine without power refuses no connection, and ends none. These tests are about requests that would wait for one.

func TestAForwardedStreamEndsWhenItsNodeLosesPower(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		a, c := w.machines[0], w.machines[2]
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan error, 1)
		config := w.admin
		config.Address, config.Node, config.Via = a.address.String(), a.name, c.name
		viaA := client.New(config)
		defer viaA.Close()
		go func() { ended <- viaA.Events(ctx, 0, func(client.Event) error { return nil }) }()
		time.Sleep(30 * time.Second)
		require.Empty(t, ended, "the stream of a sound node goes on")

		c.cutPower()
		time.Sleep(20 * time.Second)
		require.Len(t, ended, 1, "the stream has not ended")
		require.Error(t, <-ended)
	})
}

func TestANodeWithoutQuorumAnswersForAnHAVMOfADeadNode(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		a, b, c := w.machines[0], w.machines[1], w.machines[2]
		g := w.protectedGuest(b, plainVM, 1)
		w.awaitAgreement()
		b.cutPower()
		c.cutPower()
		time.Sleep(20 * time.Second)

		w.within(5*time.Second, "the answer", func() {
			v, err := a.api.VMs().Get(t.Context(), g.name)
			require.NoError(t, err)
			require.Equal(t, b.name, v.Node)
			require.Equal(t, v1.StatusUnknown, v.Status.State)
		})
	})
}
