package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/vm"
)

// TestAmend: a VM of the cluster gets its new definition when it starts the next time, by
// itself too, and is not free of its lease then.
func TestAmend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, "node: {name: n}\npools: [{name: main, device: sda}]\nvms: [{name: own, memory: 8M, kernel: talk}]\n")
		const text = "name: web\nmemory: 8M\nkernel: talk\non-poweroff: restart\n"
		v, err := n.HA.Add("web", "web", []byte(text), 0, nil, func(error) {}, func(*vm.VM) error { return nil })
		require.NoError(t, err)
		n.HA.Lease(v, time.Now().Add(30*time.Second))
		n.HA.Run(v)
		synctest.Wait()
		require.NoError(t, n.HA.Redefine(v, v.Name(), []byte(text)))
		require.Nil(t, v.Next(), "it is the same")
		changed := []byte("name: web\nmemory: 16M\nkernel: talk\non-poweroff: restart\n")
		require.NoError(t, n.HA.Redefine(v, v.Name(), changed))
		require.EqualValues(t, 8*mib, v.Definition().Memory)
		require.EqualValues(t, 16*mib, v.Next().Memory)
		now, _, err := n.VMs.Text("web")
		require.NoError(t, err)
		require.Equal(t, text, string(now), "what it moves with")
		require.Error(t, n.HA.Redefine(v, v.Name(), []byte("name: web\nmemory: 3M\nkernel: talk\n")))

		v.Terminal().Type([]byte("Q"))
		time.Sleep(10 * time.Second)
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.EqualValues(t, 16*mib, v.Definition().Memory)
		require.Nil(t, v.Next())
		require.EqualValues(t, n.Memory.Usage().Total-16*mib, n.Memory.Usage().Free)
		now, _, err = n.VMs.Text("web")
		require.NoError(t, err)
		require.Equal(t, string(changed), string(now))
		time.Sleep(time.Minute)
		require.Equal(t, hv.StatePaused, v.Status().State)
		require.Equal(t, hv.CauseDeadline, v.Status().Reason.Cause)
		n.HA.Destroy(v)
		_, err = n.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
	})
}
