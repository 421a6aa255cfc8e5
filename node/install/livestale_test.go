package install

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/medium/mediumtest"
)

// leave restarts the node up to the jump, and returns the slot of the image that it enters.
func (l *liveServer) leave() (slot string) {
	require.ErrorContains(l.t, l.RestartLive(l.t.Context()), "has not restarted")
	if l.warm.Left.Slot != "" {
		l.machine.Host.Slot = l.warm.Left.Slot
	}
	return l.machine.Host.Slot
}

// A boot disk that was away during an update still selects the old image. It is the first in the list here.
func TestALiveRestartIgnoresADiskThatHasMissedAnUpdate(t *testing.T) {
	afterTheUpload := func(name string, test func(*liveServer)) {
		t.Run(name, func(t *testing.T) {
			onTwoDisks(t, func(s *server) {
				l := withLiveRestarts(s)
				s.disks[0].Fail(block.ErrGone)
				time.Sleep(time.Minute)
				require.NoError(s.t, l.Update(mediumtest.Image('x', 9000)))
				test(l)
			})
		})
	}
	afterTheUpload("the image waits", func(l *liveServer) {
		l.disks[0].Fail(nil)
		l.awaitHealth()
		require.Equal(l.t, "b", l.leave(), "the uploaded image is not started")
	})
	afterTheUpload("the image is kept", func(l *liveServer) {
		require.Equal(l.t, "b", l.leave())
		l.arrive()
		require.False(l.t, l.ImageOnTrial())
		l.disks[0].Fail(nil)
		time.Sleep(time.Minute)
		require.Equal(l.t, "b", l.leave(), "the node goes back to the old image")
	})
}
