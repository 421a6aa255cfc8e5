package panics

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheWorstFrameGivesTheReach(t *testing.T) {
	const (
		node    = "ringo/node/vm.(*VM).operate"
		storage = "ringo/storage/pool.(*Pool).commit.func1"
	)
	for want, stacks := range map[Reach][][]string{
		Node: {
			{"runtime.gopanic", "main.main"},
			{node, "ringo/control/alert.Run"},
			{"ringo/storage/smb.dial", node},
			{"ringo/drivers/virtio/net.(*Card).poll"},
			{"ringo/internal/wait.Sleep", "ringo/cluster/core.(*Core).Tick"},
		},
		Storage: {{storage}, {node, storage, node}, {"ringo/drivers/virtio/blk.(*ring).reap"}},
		Guests:  {{storage, "ringo/hv.(*board).run"}, {"ringo/unknown.F"}, {"ringo/nodes.F"}},
	} {
		for _, stack := range stacks {
			var frames []runtime.Frame
			for _, function := range stack {
				frames = append(frames, runtime.Frame{Function: function})
			}
			require.Equal(t, want, reachOf(frames), stack)
		}
	}
}

func TestWhichRecoveredPanicsLoseRequests(t *testing.T) {
	const (
		recovering = "ringo/hv.(*board).panicked"
		submit     = "ringo/storage/pool.(*Disk).Submit"
		device     = "ringo/devices/virtio/blk.(*model).Complete"
	)
	for want, stacks := range map[bool][][]string{
		true: {
			{submit, device},
			{"sync.(*Mutex).Unlock", "ringo/internal/oplock.(*Mutex).Unlock", "ringo/drivers/diskio.(*queue).submit", submit},
		},
		false: {
			{device, submit},
			{"ringo/storage/ext4.(*FS).Open", "ringo/hv.(*board).load"},
			{"ringo/storage/smb.dial", submit},
		},
	} {
		for _, stack := range stacks {
			var frames []runtime.Frame
			for _, function := range append([]string{recovering, "runtime.gopanic"}, stack...) {
				frames = append(frames, runtime.Frame{Function: function})
			}
			require.Equal(t, want, losesRequests(frames), stack)
		}
	}
}
