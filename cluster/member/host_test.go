package member_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/hv"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/storage/san"
	"ringo/storage/block"
)

// back is a VM that a node has given back to its cluster.
type back struct {
	epoch uint64
	why   error
}

// crowded is a node whose own VM leaves no memory for another one.
type crowded struct {
	*node.Node
	host agent.Host
	all  chan back
}

func newCrowded(t *testing.T) *crowded {
	n, err := nodetest.NewMachine(t, 64*mib).NewNode(t, "vms: [{name: own, memory: 60M, kernel: talk}]\n")
	require.NoError(t, err)
	c := &crowded{Node: n, all: make(chan back, 100)}
	v, err := n.VMs.Find("own")
	require.NoError(t, err)
	require.NoError(t, v.Start())
	h := member.Host(n, func(_ string, epoch uint64, why error) { c.all <- back{epoch, why} })
	t.Cleanup(func() {
		h.Close()
		require.NoError(t, n.Close())
	})
	c.host = h
	return c
}

// free gives the memory back.
func (c *crowded) free(t *testing.T) {
	v, err := c.VMs.Find("own")
	require.NoError(t, err)
	require.NoError(t, v.Stop())
}

// run is what the cluster does to have a VM run.
func (c *crowded) run(epoch uint64) {
	c.host.RunUntil("web", time.Now().Add(time.Hour))
	c.host.Run(&state.VM{Name: "web", Definition: web, Epoch: epoch})
}

// given are the VMs that came back since the last call.
func (c *crowded) given() (list []back) {
	for len(c.all) > 0 {
		list = append(list, <-c.all)
	}
	return list
}

// TestGivenBack: the cluster gives such a VM to another node at once, so this one must not start
// it any more, whatever becomes possible.
func TestGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowded(t)
		c.run(7)
		time.Sleep(100 * time.Millisecond)
		all := c.given()
		require.Len(t, all, 1)
		require.EqualValues(t, 7, all[0].epoch)
		require.ErrorContains(t, all[0].why, "free of")
		c.free(t)
		c.run(7)
		time.Sleep(10 * time.Minute)
		if v, err := c.VMs.Find("web"); err == nil {
			require.Zero(t, v.Status().Starts, "another node may have it")
		}
		c.host.Halt("web")
		c.run(9)
		time.Sleep(time.Second)
		v, err := c.VMs.Find("web")
		require.NoError(t, err)
		require.Equal(t, hv.StateRunning, v.Status().State, "the cluster has decided so anew")
		require.Empty(t, c.given())
	})
}

// TestNotGivenBack: a VM that was started after all stays, also if it does not run when the
// cluster was about to be told.
func TestNotGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowded(t)
		c.run(7)
		time.Sleep(time.Millisecond)
		c.host.Halt("web")
		require.Len(t, c.given(), 1)
		c.run(8) // said after a while
		time.Sleep(100 * time.Millisecond)
		require.Empty(t, c.given())
		c.free(t)
		v, err := c.VMs.Find("web")
		require.NoError(t, err)
		for v.Status().State != hv.StateRunning {
			time.Sleep(10 * time.Millisecond)
		}
		require.NoError(t, v.Pause(t.Context()))
		time.Sleep(time.Minute)
		require.Empty(t, c.given())
		require.Equal(t, hv.StatePaused, v.Status().State)
	})
}

// TestLUNIsLostBetweenFenceAndRun: the VM does not go on with a LUN that refuses its writes.
func TestLUNIsLostBetweenFenceAndRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowded(t)
		c.free(t)
		c.run(1)
		require.NoError(t, c.host.Fence(&state.VM{Name: "web", Definition: web, Epoch: 2}))
		c.host.(san.Guard).Lost("web", block.ErrFenced)
		c.run(2)
		require.Equal(t, []back{{2, block.ErrFenced}}, c.given())
		_, err := c.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
	})
}
