package install

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/internal/panics"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/storage/medium/mediumtest"
)

// liveServer is an installed server that can restart live.
type liveServer struct {
	*server
	machine *nodetest.Machine
	warm    *nodetest.Warm
	bundle  *bundle.Bundle
}

// withLiveRestarts boots the server again with the disks that it has.
func withLiveRestarts(s *server) *liveServer {
	l := &liveServer{server: s, machine: nodetest.NewMachine(s.t, 64*mib)}
	l.machine.Host.Disks, l.machine.Host.Slot, l.machine.Host.Boot = s.host.Disks, s.host.Slot, s.host.Boot
	l.warm = l.machine.EnableWarm()
	var err error
	l.bundle, err = bundle.Parse(s.host.Boot.Archive)
	require.NoError(s.t, err)
	require.NoError(s.t, s.Close())
	l.load()
	return l
}

func (l *liveServer) load() {
	l.Node = l.machine.NewEmptyNode(l.t)
	require.NoError(l.t, l.Load(l.bundle))
	go l.Prove(func() bool { return true })
	time.Sleep(2 * node.ProofTime)
}

// arrive starts the node to which the last one has jumped.
func (l *liveServer) arrive() {
	require.NotNil(l.t, l.warm.Left)
	_ = l.Close() // its disks are cut off
	l.warm = l.machine.StartWarm(l.t, l.warm.Left)
	l.load()
}

// No boot loader runs in a restart after a panic. So no trial has ended, and the update has to wait on.
func TestAnUpdateOfTwoDisksWaitsOnAfterAPanic(t *testing.T) {
	onTwoDisks(t, func(s *server) {
		l := withLiveRestarts(s)
		require.NoError(s.t, l.Update(mediumtest.Image('x', 9000)))
		l.RestartAfterPanic(&panics.Panic{Value: "planted", Place: "a test"}, panics.Node)
		l.arrive()
		for disk := range 2 {
			next, err := s.medium(disk).Next()
			require.NoError(s.t, err)
			require.Equal(s.t, "b", next, "the next boot takes the old image")
		}
	})
}
