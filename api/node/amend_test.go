package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/node"
	"ringo/hv"
)

// TestAmend: a VM of the cluster gets its new definition when it starts the next time, by
// itself too, and is not free of its lease then.
func TestAmend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pooled(t, "node: {name: n}\npools: [{name: main, device: sda}]\nvms: [{name: own, memory: 8M, kernel: talk}]\n")
		const text = "name: web\nmemory: 8M\nkernel: talk\non-poweroff: restart\n"
		v, err := n.Admit("web", []byte(text), 0, nil, func(error) {})
		require.NoError(t, err)
		v.Lease(time.Now().Add(30 * time.Second))
		v.GoOn()
		synctest.Wait()
		require.NoError(t, n.Amend(v, []byte(text)))
		require.Nil(t, v.Next(), "it is the same")
		changed := []byte("name: web\nmemory: 16M\nkernel: talk\non-poweroff: restart\n")
		require.NoError(t, n.Amend(v, changed))
		require.EqualValues(t, 8*mib, v.Definition().Memory)
		require.EqualValues(t, 16*mib, v.Next().Memory)
		now, _, err := n.VMText("web")
		require.NoError(t, err)
		require.Equal(t, text, string(now), "what it moves with")
		require.Error(t, n.Amend(v, []byte("name: web\nmemory: 3M\nkernel: talk\n")))

		v.Terminal().Type([]byte("Q"))
		time.Sleep(10 * time.Second)
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.EqualValues(t, 16*mib, v.Definition().Memory)
		require.Nil(t, v.Next())
		require.EqualValues(t, n.Memory().Total-16*mib, n.Memory().Free)
		now, _, err = n.VMText("web")
		require.NoError(t, err)
		require.Equal(t, string(changed), string(now))
		time.Sleep(time.Minute)
		require.Equal(t, hv.StatePaused, v.Status().State)
		require.Equal(t, hv.CauseDeadline, v.Status().Reason.Cause)
		n.Dismiss(v)
		_, err = n.VM("web")
		require.ErrorIs(t, err, node.ErrNoVM)
	})
}
