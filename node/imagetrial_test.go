package node_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

// trial is a node that was booted once from slot b, half a ProofTime ago. Slot a is the default.
type trial struct {
	*node.Node
	t      *testing.T
	medium *medium.Medium
	data   []byte
}

var provenImage = mediumtest.Image(5, 9000)

func duringATrial(t *testing.T, test func(*testing.T, trial)) {
	synctest.Test(t, func(t *testing.T) {
		x := trial{t: t, data: mediumtest.Disk(t)}
		disk := ram.NewBytes(x.data, false)
		var err error
		x.medium, err = medium.Open(disk)
		require.NoError(t, err)
		require.NoError(t, x.medium.Write(0, provenImage))
		require.NoError(t, x.medium.Keep(0))
		m := nodetest.NewMachine(t, 64*mib)
		m.Host.Slot = "b"
		m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Disk: disk})
		x.Node, err = m.NewNode(t, "node: {name: first}\n")
		require.NoError(t, err)
		defer x.Close()
		go x.Prove(func() bool { return true })
		time.Sleep(node.ProofTime / 2)
		require.True(t, x.ImageOnTrial())
		test(t, x)
	})
}

// ends waits beyond ProofTime, and checks the default slot and the slot of the next boot.
func (x trial) ends(usual, next string) {
	x.t.Helper()
	time.Sleep(node.ProofTime)
	a, err := x.medium.Default()
	require.NoError(x.t, err)
	b, err := x.medium.Next()
	require.NoError(x.t, err)
	require.Equal(x.t, []string{usual, next}, []string{a, b})
	require.Equal(x.t, usual != "b", x.ImageOnTrial())
	require.Equal(x.t, usual == "b", x.Pools.AllowsPartialExtents())
}

// TestUpdateDuringATrial: the image may be an earlier release, or a repaired one that has never run.
func TestUpdateDuringATrial(t *testing.T) {
	duringATrial(t, func(t *testing.T, x trial) {
		image := mediumtest.Image(7, 9000)
		require.NoError(t, x.Update(image))
		x.ends("a", "b")
		require.True(t, bytes.Contains(x.data, image))
		require.True(t, bytes.Contains(x.data, provenImage), "the fallback was overwritten")
	})
}

func TestRefusedUpdateLetsATrialGoOn(t *testing.T) {
	duringATrial(t, func(t *testing.T, x trial) {
		require.ErrorIs(t, x.Update(mediumtest.Image(7, len(x.data))), medium.ErrTooLarge)
		x.ends("b", "b")
	})
}

// TestImageIsNotKeptWhileTheNodeGoesDown: a restart in the first minute goes back, however long the drain
// and the guests take.
func TestImageIsNotKeptWhileTheNodeGoesDown(t *testing.T) {
	duringATrial(t, func(_ *testing.T, x trial) {
		canceled := x.BeginGoingDown()
		x.ends("a", "a")
		canceled()
		x.ends("b", "b")
	})
}

func TestTrialThatDoesNotEndIsAProblem(t *testing.T) {
	problem := func(x trial) string {
		for _, p := range x.Problems() {
			if p.Kind == health.ImageTrial {
				return p.Text
			}
		}
		return ""
	}
	duringATrial(t, func(t *testing.T, x trial) {
		canceled := x.BeginGoingDown()
		time.Sleep(4 * time.Minute)
		require.Empty(t, problem(x))
		time.Sleep(time.Minute)
		require.Contains(t, problem(x), "about to restart")
		canceled()
		x.ends("b", "b")
		require.Empty(t, problem(x))
	})
	duringATrial(t, func(t *testing.T, x trial) {
		require.NoError(t, x.Update(mediumtest.Image(7, 9000)))
		time.Sleep(5 * time.Minute)
		require.Contains(t, problem(x), "an update has replaced it")
	})
}
